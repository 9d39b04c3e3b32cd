package books

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"math"
	"slices"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/prefixset"
	"github.com/scribe-ledger/scribe/internal/security/position"
)

// A pass reads the entries of all scopes together, and gives each to the checkers of its key.
type pass struct {
	client *client.Client
	result *TrialBalance
	// readsStored indicates that the entries are read without decryption. A key with prefixes reads signed
	// answers, which have no such form.
	readsStored bool
	// replaysOpening indicates that the opening balances come from the entries before the period.
	replaysOpening bool
	prefixes       prefixset.Set
	// checkers has those with keys under each of the prefixes. A dropped book can share keys with another.
	checkers     [][]*checker
	replacements replacementFinder
}

func newPass(c *client.Client, o Options, allowed prefixset.Set, checkers []*checker, result *TrialBalance) *pass {
	var all []string
	for _, k := range checkers {
		all = append(all, k.allPrefixes()...)
	}

	p := &pass{client: c, result: result, readsStored: len(allowed) == 0, prefixes: prefixset.Of(all...)}
	p.replacements = replacementFinder{client: c, replaced: make(map[string]uint64), report: func(f Finding) { result.count(o, f) }}
	p.checkers = make([][]*checker, len(p.prefixes))
	for _, k := range checkers {
		for _, prefix := range k.allPrefixes() {
			if i, _ := p.prefixes.Find(prefix); !slices.Contains(p.checkers[i], k) {
				p.checkers[i] = append(p.checkers[i], k)
			}
		}
	}
	return p
}

// readOpening reads the opening balances, or leaves them to run.
func (p *pass) readOpening(ctx context.Context, checkers []*checker) error {
	for _, k := range checkers {
		err := k.readBalances(ctx, k.firstSeq, k.setOpening)
		if p.lacksSegmentProofs(err) {
			p.replaysOpening = true
			return nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// compareClosing checks the closing balances of a scope.
func (p *pass) compareClosing(ctx context.Context, k *checker) error {
	err := k.compareClosing(ctx)
	if p.lacksSegmentProofs(err) && !p.result.IsSigned {
		return nil // Only a signed answer can make them differ.
	}
	return err
}

// lacksSegmentProofs reports whether err can mean that the server cannot prove a range, although it can prove the
// entries. A proof from a segment needs a later entry that records the segment's tree. An archive lacks that
// entry if it has only one segment, or has not advanced since a compaction.
func (p *pass) lacksSegmentProofs(err error) bool {
	return p.readsStored && client.IsCode(err, client.CodeNotReady) && !client.Refused(err)
}

// run posts the entries of the period.
func (p *pass) run(ctx context.Context, period Period) error {
	from, end := p.result.FirstSeq, p.result.EndSeq

	// A check of all time starts at the oldest rules. If few entries precede those, reading them costs less
	// than proving for each record that its key is new.
	startsEarly := period.From.IsZero() && from <= (end-from)/4
	if startsEarly || p.replaysOpening {
		from = 0
		p.replacements.seen = newKeyFilter(end)
	}

	for e, err := range p.listEntries(ctx, from, end) {
		if err != nil {
			return err
		}
		p.result.IsSigned = p.result.IsSigned || e.Proven.Signed
		if err := p.post(ctx, e); err != nil {
			return err
		}
	}

	err := p.replacements.flush(ctx)
	p.result.IsSigned = p.result.IsSigned || p.replacements.isSigned
	return err
}

func (p *pass) post(ctx context.Context, e *client.Entry) error {
	var isRecordKey, isInPeriod bool
	i, _ := p.prefixes.Find(e.Key)
	for _, k := range p.checkers[i] {
		isOwnRecord, isOwnAccount := k.IsRecordKey(e.Key), k.IsAccountKey(e.Key)
		isRecordKey = isRecordKey || isOwnRecord
		switch {
		case e.Seq >= k.firstSeq && (isOwnRecord || isOwnAccount):
			k.post(e)
			isInPeriod = isInPeriod || isOwnRecord
		case isOwnAccount && p.replaysOpening:
			k.setOpening(e)
		}
	}

	if isInPeriod {
		return p.replacements.note(ctx, e)
	}
	if isRecordKey {
		p.replacements.remember(e)
	}
	return nil
}

// hasLaterEntries reports whether an entry of the accounts or the records follows the period.
func (p *pass) hasLaterEntries(ctx context.Context) (bool, error) {
	for _, err := range p.listEntries(ctx, p.result.EndSeq, math.MaxUint64) {
		if err != nil {
			return false, fmt.Errorf("look for entries after the period: %w", err)
		}
		return true, nil
	}
	return false, nil
}

// A feed lists the entries with one prefix.
type feed struct {
	next func() (*client.Entry, error, bool)
	head *client.Entry
}

// A feedQueue has the feeds that have not ended, in the order of their heads.
type feedQueue []*feed

// advance reads the next entry of f, and adds f to the queue if that entry precedes the seq end.
func (q *feedQueue) advance(f *feed, end uint64) (err error) {
	f.head, err, _ = f.next()
	if err != nil || f.head == nil || f.head.Seq >= end {
		return err
	}
	i, _ := slices.BinarySearchFunc(*q, f, func(a, b *feed) int { return cmp.Compare(a.head.Seq, b.head.Seq) })
	*q = slices.Insert(*q, i, f)
	return nil
}

// listEntries iterates over the entries in [from, end) that have one of the prefixes, in seq order.
func (p *pass) listEntries(ctx context.Context, from, end uint64) iter.Seq2[*client.Entry, error] {
	// A signed answer costs only its own entries, and would decrypt those of a wider prefix.
	lists := p.prefixes
	if p.readsStored {
		lists = lists.Widen()
	}

	// A feed whose prefix has no later entry would otherwise be proven up to the end of the ledger.
	isBeforeEnd := func(reached string) bool {
		at, _ := position.Parse(reached) // The client has made it.
		return at.Size < end
	}

	return func(yield func(*client.Entry, error) bool) {
		var queue feedQueue
		for _, prefix := range lists {
			o := client.EntriesOptions{Prefix: prefix, From: from, Stored: p.readsStored, ReadAhead: true, OnSkip: isBeforeEnd}
			next, stop := iter.Pull2(p.client.Entries(ctx, o))
			defer stop()
			if err := queue.advance(&feed{next: next}, end); err != nil {
				yield(nil, err)
				return
			}
		}

		for len(queue) > 0 {
			oldest := queue[0]
			queue = slices.Delete(queue, 0, 1)
			if p.prefixes.Covers(oldest.head.Key) && !yield(oldest.head, nil) {
				return
			}
			if err := queue.advance(oldest, end); err != nil {
				yield(nil, err)
				return
			}
		}
	}
}
