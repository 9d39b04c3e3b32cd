package client

import (
	"cmp"
	"context"
	"iter"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/position"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
)

// Paging splits a query, a range or a history among calls, which may be in different processes and
// languages. All of them read the state of the first. If a restore or a failover has lost that state,
// the list fails with CodeHistoryChanged. With Options.Verifiers, a proof of an older state fails with
// ErrInconclusive.
type Paging struct {
	// After, if set, starts the list after the result with this cursor. It may be untrusted input. The
	// cursor of another list fails with ErrInvalidCursor.
	After string
	// Cursor, if set, receives the cursor of each result before that is yielded. It is safe in a URL.
	Cursor *string
}

// minReplayPage is the least page size of a query that first repeats some results.
const minReplayPage = 100

// A pager issues the cursors of one iteration.
type pager struct {
	Paging
	terms []string
	at    listCursor // that of After, and then that of the last result
	until time.Time  // the caller's AsOfTime, if After has replaced it
}

// begin returns a pager, and replaces the requested state with that of the cursor.
func (g Paging) begin(kind string, reverse bool, terms []string, seq **uint64, at *time.Time) (p *pager, err error) {
	p = &pager{Paging: g, terms: append([]string{kind, "forward"}, terms...)}
	if reverse {
		p.terms[1] = "reverse"
	}
	if g.After == "" {
		return p, nil
	}
	if p.at, err = decodeCursor(p.terms, g.After); err != nil || (*seq != nil && p.at.size-1 > **seq) {
		return nil, ErrInvalidCursor
	}
	p.until, *seq, *at = *at, new(p.at.size-1), time.Time{}
	return p, nil
}

// follow returns the sender of the requests of a list.
func (p *pager) follow(via sender, t *trail) sender {
	if p.After != "" {
		via = via.requiring(p.at.anchor.String()).continuing(p.at.size, p.at.anchor)
	}
	via.trail = t
	return via
}

// mark sets the cursor of the result e.
func (p *pager) mark(e *Entry, t *trail, place string) error {
	if !p.until.IsZero() && e.Time.After(p.until) {
		return ErrInvalidCursor
	}
	if p.Cursor == nil {
		return nil
	}
	if p.at.size == 0 {
		end, _ := position.Parse(t.fact("end"))
		p.at.size, p.at.anchor = cmp.Or(e.Proven.AsOf, t.count("size")), cmp.Or(end, position.After(e.Seq, e.LeafHash))
	}
	p.at.seq, p.at.place, *p.Cursor = e.Seq, place, ""
	if p.at.size > 0 {
		*p.Cursor = p.at.encode(p.terms)
	}
	return nil
}

func (c *Client) pageRange(ctx context.Context, via sender, o RangeOptions, yield func(*Entry) bool) error {
	keys := stateproof.PrefixSpan(o.Prefix)
	start, end := max(o.Prefix, o.Start), cmp.Or(min(string(keys.End), o.End), string(keys.End), o.End)
	p, err := o.Paging.begin("range", o.Reverse, []string{start, end}, &o.AsOfSeq, &o.AsOfTime)
	if err != nil {
		return err
	}
	switch last := p.at.place; {
	case o.After == "":
	case last == "" || last < start || (end != "" && last >= end):
		return ErrInvalidCursor
	case o.Reverse:
		o.End = last
	default:
		o.Start = last + "\x00"
	}
	o.Paging = Paging{}
	t := new(trail)
	for e, err := range c.rangeVia(ctx, p.follow(via, t), o) {
		if err != nil {
			return err
		}
		if err := p.mark(e, t, e.Key); err != nil {
			return err
		}
		if !yield(e) {
			return nil
		}
	}
	return nil
}

func (c *Client) pageHistory(
	ctx context.Context, via sender, key string, o HistoryOptions, yield func(*Entry) bool,
) error {
	p, err := o.Paging.begin("history", o.Reverse, []string{key}, new(*uint64), new(time.Time))
	if err != nil || (o.After != "" && o.Before != nil && p.at.size > *o.Before) {
		return ErrInvalidCursor
	}
	isReverse := o.Reverse
	var from uint64
	if o.After != "" && isReverse {
		from = p.at.seq + 1
		o.Before = new(p.at.size)
	} else if o.After != "" {
		o.Before = new(p.at.seq)
	}
	o.Paging, o.Reverse = (Paging{}), false
	var list iter.Seq2[*Entry, error]
	if isReverse {
		list = c.listOldestFirst(ctx, p.follow(via, nil), key, from, o, p.endAt)
	} else {
		list = c.historyVia(ctx, p.follow(via, nil), key, o)
	}
	var count uint64
	for e, err := range list {
		if err != nil {
			return err
		}
		if p.at.size == 0 {
			p.endAt(e)
		}
		count++
		if err := p.mark(e, nil, ""); err != nil || !yield(e) || count == o.Limit {
			return err
		}
	}
	return nil
}

// endAt fixes the state of a history, which ends with its newest version, unless a cursor has fixed it.
func (p *pager) endAt(newest *Entry) {
	if p.After == "" {
		p.at.size, p.at.anchor = newest.Seq+1, position.After(newest.Seq, newest.LeafHash)
	}
}

// pageQuery yields the results of a query that follow o.After, and issues their cursors. A result has
// no place from which a query could start. The query therefore restarts at an earlier page, and drops
// its results up to the cursor's. See "Queries" in docs/reference/format/cursor.md.
func (c *Client) pageQuery(ctx context.Context, via sender, name string, o QueryOptions, yield func(*Entry) bool) error {
	kind, placeKind := "query", placePage
	if o.History {
		kind = "versions"
	}
	if c.verifiesReads() {
		placeKind = placeRow
	}
	p, err := o.Paging.begin(kind, o.Reverse, append([]string{name, o.From, o.To}, o.Eq...), &o.AsOfSeq, &o.AsOfTime)
	if err != nil {
		return err
	}

	read := func(t *trail, part QueryOptions) iter.Seq2[*Entry, error] {
		part.OnCoverage = func(v IndexCoverage) {
			if v.Uncovered > 0 {
				v.Erased = t.count("erased")
			}
			// The header that says that only erased documents are uncovered is unsigned. A
			// verifying client ignores it, and requires a member's signature for that claim.
			if v.Uncovered > 0 && !c.verifiesReads() {
				v.OnlyErased = t.fact("only_erased") != ""
			}
			// Only the first page counts the uncovered documents.
			if t.restart == "" {
				o.OnCoverage(v)
			}
		}
		return c.listQuery(ctx, p.follow(via, t), name, part)
	}

	t, rest := new(trail), o
	isSkipping := o.After != ""
	if isSkipping {
		rest.Limit = 0 // The dropped results must not count towards the limit.
	}

	// Verifying and non-verifying clients record different kinds of restart point. With a cursor
	// from the other kind of client, the query restarts at its first result.
	if restart, ok := strings.CutPrefix(p.at.place, placeKind); ok {
		t.restart = restart

		// The first results are dropped, so pages as small as o.Limit could take many requests.
		rest.PageSize = cmp.Or(o.PageSize, min(max(cmp.Or(o.Limit, defaultPageSize), minReplayPage), defaultPageSize))

		// One result from the start supplies the coverage, and the index that later pages must be for.
		first := o
		first.Filter, first.Prefix, first.Limit, first.KeysOnly = nil, "", 1, true
		firstTrail := new(trail)
		for _, err := range read(firstTrail, first) {
			if err != nil {
				return err
			}
		}
		t.index = firstTrail.index
	}

	var count uint64
	for e, err := range read(t, rest) {
		if err == nil && isSkipping {
			isSkipping = e.Seq != p.at.seq
			continue
		} else if err == nil {
			err = p.mark(e, t, t.place)
		}
		count++
		if err != nil || !yield(e) || count == o.Limit {
			return err
		}
	}

	if isSkipping {
		// The cursor's result is not in this list. An empty page would look like the end of the list.
		return ErrInvalidCursor
	}
	return nil
}
