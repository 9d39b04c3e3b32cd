package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/verify"
)

// QueryOptions configures [Client.Query]. Values are given as text: a number such as "19.99", or a
// time such as "2026-03-01" (midnight UTC) or "2026-03-01T09:30:00Z".
type QueryOptions struct {
	Eq       []string // the values of the leading fields, in order
	From, To string   // bound the next field unless they are empty; To is exclusive
	History  bool     // also list the versions that were replaced or deleted
	Prefix   string   // only keys with this prefix
	Filter   *Filter  // optional

	AsOfSeq  *uint64   // nil means now
	AsOfTime time.Time // zero means now; cannot be combined with AsOfSeq
	Limit    uint64    // total entries; 0 means no limit
	PageSize uint64    // entries per request; 0 means 1,000
	Reverse  bool      // descending order
	KeysOnly bool      // omit values
	// OnCoverage, if set, is called before the first result. It learns whether the answer may omit
	// documents. If a later page weakens that guarantee, it is called again. Setting it accepts such an
	// answer. Without it, an answer that may omit a readable document is reported to Options.Hint, or else
	// logged as a warning, and ends with ErrIncomplete.
	OnCoverage func(IndexCoverage)
	Proven     *Proven // as in RangeOptions
	// AllowIncomplete accepts an answer although the index or the Filter could not evaluate some documents.
	AllowIncomplete bool
	Consistency
	Paging
}

// Query iterates over the documents that the named index selects, in the order of their field
// values, keys and seqs. All of them are read at one point in the ledger's history. It fails with
// CodeIndexNotFound or CodeIndexBuilding if the index cannot answer.
//
// With Options.Verifiers, the client proves each entry, and proves that the index has no other
// result. It also proves the coverage that QueryOptions.OnCoverage receives.
func (c *Client) Query(ctx context.Context, name string, o QueryOptions) iter.Seq2[*Entry, error] {
	if err := o.validate(name); err != nil {
		return failedList(err)
	}
	list := c.requireComplete(o.AllowIncomplete, func(via sender) iter.Seq2[*Entry, error] {
		o := o // Each iteration has its own callback.
		if o.OnCoverage == nil {
			o.OnCoverage = func(v IndexCoverage) { c.noteCoverage(ctx, via, name, v) }
		}
		return listOf(func(yield func(*Entry) bool) error { return c.pageQuery(ctx, via, name, o, yield) })
	})
	return c.listReached(ctx, o.unlessContinued(o.AsOfSeq), o.Consistency, list)
}

// noteCoverage is the default for QueryOptions.OnCoverage. It also warns if the list will fail, because
// the caller may stop before its end.
func (c *Client) noteCoverage(ctx context.Context, via sender, name string, v IndexCoverage) {
	cause := v.describeOmission(name)
	if cause == "" {
		return
	}
	via.omissions.uncovered = cause

	hint := "the answer may omit documents that the index " + name + " cannot evaluate"
	if c.opts.Hint != nil {
		c.opts.Hint(hint)
	} else {
		slog.WarnContext(ctx, hint)
	}
}

// Uncovered iterates over the documents that may match a query, but that the index cannot evaluate.
// Erased ones have Entry.Erased set. The list is not verified, and supports neither Reverse nor Paging.
func (c *Client) Uncovered(ctx context.Context, name string, o QueryOptions) iter.Seq2[*Entry, error] {
	if o.Paging != (Paging{}) {
		return failedList(errors.New("client: the list of uncovered documents has no cursors"))
	} else if err := o.validate(name); err != nil {
		return failedList(err)
	}
	return c.direct().walkPages(ctx, o.Limit, o.PageSize, func() walker { return &queryWalk{name: name, o: o, trail: new(trail), uncovered: true} })
}

func (o *QueryOptions) validate(name string) error {
	if name == "" {
		return errNoIndexName
	} else if o.AsOfSeq != nil && !o.AsOfTime.IsZero() {
		return errors.New("client: QueryOptions.AsOfSeq cannot be combined with AsOfTime")
	}
	return nil
}

// listQuery implements Query, without its Paging. via must have a trail.
func (c *Client) listQuery(ctx context.Context, via sender, name string, o QueryOptions) iter.Seq2[*Entry, error] {
	switch {
	case !c.verifiesReads():
		return via.walkPages(ctx, o.Limit, o.PageSize, func() walker { return &queryWalk{name: name, o: o, trail: via.trail} })
	case o.Filter.isSet() || o.Prefix != "":
		f, prefix := c.newLocalFilter(cmp.Or(o.Filter, new(Filter)), unordered, o.Limit, o.KeysOnly), o.Prefix
		o.Filter, o.Prefix, o.Limit, o.KeysOnly = nil, "", 0, !f.needsValues()
		all := via.closingTime(ctx, f.To, o.Consistency, c.listQuery(ctx, via.filteredBy(f.Filter, prefix), name, o))
		return f.apply(via, keepEntries(all, func(e *Entry) bool { return strings.HasPrefix(e.Key, prefix) }))
	}
	return c.provenList(func(yield func(*Entry) bool) error { return c.indexes.query(ctx, via, name, o, yield) })
}

type queryWalk struct {
	name      string
	o         QueryOptions
	trail     *trail
	uncovered bool // list the uncovered documents in place of the results

	reported *IndexCoverage // nil before the first page
}

func (w *queryWalk) nextTarget(limit uint64, cursor string) string {
	cursor = cmp.Or(cursor, w.trail.restart)
	w.trail.beginPage(placePage, cursor, false)
	var q query
	for _, value := range w.o.Eq {
		q.add("eq", value)
	}
	q.addIfSet("from", w.o.From, "to", w.o.To, "prefix", w.o.Prefix, "cursor", cursor)
	q.addReadPoint(w.o.AsOfSeq, w.o.AsOfTime)
	q.addUint("limit", limit)
	q.addFlag("history", w.o.History)
	q.addFlag("uncovered", w.uncovered)
	q.addFlag("reverse", w.o.Reverse)
	q.addFlag("keys_only", w.o.KeysOnly)
	w.o.Consistency.addTo(&q)
	w.o.Filter.addTo(&q)
	return keyPath("/v1/index/", w.name) + q.String()
}

func (w *queryWalk) startPage(h http.Header) error {
	header := h.Get("X-Scribe-Uncovered")
	if v := parseCoverage(header); !w.uncovered && (w.reported == nil || (header != "" && v != *w.reported)) {
		w.reported = &v
		w.o.OnCoverage(v)
	}
	return nil
}

func (w *queryWalk) checkEntry(e *Entry) error {
	if e.Op != OpPut || !strings.HasPrefix(e.Key, w.o.Prefix) || (w.o.AsOfSeq != nil && e.Seq > *w.o.AsOfSeq) {
		return fmt.Errorf("entry %d is not a result of the query", e.Seq)
	}
	return nil
}

// IndexCoverage states whether the answer to an index query may omit documents.
type IndexCoverage struct {
	// Uncovered counts the documents that may match, but that the index cannot evaluate: they are
	// encrypted or not JSON, or a queried field has another type or is too long.
	Uncovered uint64
	// Exact is false if there may be more. That is always so for an index without a supplement, which
	// also omits every document that lacks one of its fields; see [Client.RebuildIndex].
	Exact bool
	// Erased counts the uncovered documents that are erased or expired. It is the server's claim, and
	// evidence lacks it.
	Erased uint64
	// OnlyErased indicates that all are, so that no readable document is omitted. A verifying client
	// requires a member's signature for that, and evidence a record in the ledger. An audit checks both.
	OnlyErased bool
}

func coverageOf(v verify.Coverage) IndexCoverage {
	return IndexCoverage{Uncovered: v.Uncovered, Exact: v.Exact, OnlyErased: v.OnlyErased}
}

// IsComplete reports whether the answer has every matching document.
func (v IndexCoverage) IsComplete() bool { return v.Exact && v.Uncovered == 0 }

// parseCoverage parses X-Scribe-Uncovered. A server that does not send it guarantees nothing.
func parseCoverage(header string) IndexCoverage {
	digits, isBound := strings.CutSuffix(header, "+")
	n, err := strconv.ParseUint(digits, 10, 63)
	if err != nil {
		return IndexCoverage{}
	}
	return IndexCoverage{Uncovered: n, Exact: !isBound}
}
