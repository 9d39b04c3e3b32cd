package audit

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// errCannotRecount indicates that only a pass over all entries can correct the balances.
var errCannotRecount = errors.New("the indexes cannot be recounted from the catalog")

// A recount corrects the balances after a pass that has found a new, rebuilt or dropped index. That pass
// has counted all of its entries with the definitions that were known when it began.
//
// The catalog has the rows, and tells which documents exist. The source only supplies the values of the
// affected documents, so the cost does not depend on the rest of the ledger.
type recount struct {
	catalog *catalog
	source  Source
	before  *indexState // the definitions that the pass has used; may be nil
	from    uint64      // the first entry of the pass
	size    uint64      // the number of audited entries
}

// run returns the state after the pass with corrected balances. After any error, the caller must read all
// entries again. That also locates a modified entry, which a recount only notices.
func (c *recount) run(ctx context.Context, after *indexState) (*indexState, error) {
	_, lacksEntries := c.catalog.firstMissing(0, c.size)
	wasInterrupted := c.before != nil && c.before.Outdated // Its changes are no longer known.
	if lacksEntries || wasInterrupted {
		return nil, errCannotRecount
	}
	if err := c.checkNewlyReservedKeys(ctx, after); err != nil {
		return nil, err
	}
	after = after.clone()
	var changed []auditedIndex
	for i := range after.Indexes {
		x, position := &after.Indexes[i], c.before.position(after.Indexes[i].ID)
		switch {
		case position < 0 || len(x.Supplements) != len(c.before.Indexes[position].Supplements):
			// Documents of any age need the rows of a new index or supplement.
			x.resetBalances()
			changed = append(changed, *x)
		case x.Dropped != nil && c.before.Indexes[position].Dropped == nil:
			// The pass has expected rows for the documents after the drop.
			excess := c.newTally(after, *x.Dropped+1, c.before.Indexes[position])
			if err := c.addDocuments(ctx, excess); err != nil {
				return nil, err
			}
			excess.negate()
			after.addBalances(excess)
		}
	}
	all := c.newTally(after, 0, changed...)
	if err := c.addDocuments(ctx, all); err != nil {
		return nil, err
	}
	if err := c.addRows(ctx, all); err != nil {
		return nil, err
	}
	after.addBalances(all)
	after.Outdated = false
	return after, nil
}

// newTally returns a tally of some indexes of s, for the entries from a seq on.
func (c *recount) newTally(s *indexState, from uint64, indexes ...auditedIndex) *rowTally {
	return &rowTally{known: &indexState{Secret: s.Secret, Indexes: indexes}, from: from, to: c.size}
}

// checkNewlyReservedKeys checks the keys that the ledger has begun to use during the pass. They must all be
// system entries of that pass. An older entry is a client's, or was skipped by an earlier version of the auditor.
func (c *recount) checkNewlyReservedKeys(ctx context.Context, after *indexState) error {
	var reserved sstable.KeySpan
	switch {
	case c.before == nil || (len(c.before.Indexes) == 0 && c.before.KeyStore == nil):
		reserved = sstable.KeySpan(stateproof.PrefixSpan(system.Root))
	case after.HasSupplements && !c.before.HasSupplements:
		reserved = sstable.KeySpan(new(index.Definition).Rows()) // Supplements use the rows of the index ID 0.
	default:
		return nil
	}
	return c.catalog.visitSpan(ctx, reserved, 0, c.size, func(e *sstable.Entry) error {
		if e.Seq < c.from || !system.IsRecord(&e.Record) {
			return errCannotRecount
		}
		return nil
	})
}

// addRows adds the rows of the tally's indexes and their supplements.
func (c *recount) addRows(ctx context.Context, t *rowTally) error {
	var spans []index.Span
	for _, x := range t.known.Indexes {
		spans = append(spans, x.Rows())
		for _, s := range x.Supplements {
			spans = append(spans, s.Place(x.ID, x.Rows()))
		}
	}
	for _, rows := range spans {
		err := c.catalog.visitSpan(ctx, sstable.KeySpan(rows), t.from, t.to, func(e *sstable.Entry) error {
			t.add(e)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// addDocuments adds the documents of the tally's indexes. It fails unless the source returns exactly those
// that the catalog has.
func (c *recount) addDocuments(ctx context.Context, t *rowTally) error {
	isDocument := func(e *sstable.Entry) bool {
		return e.Op == tlog.OpPut && t.from <= e.Seq && e.Seq < t.to && !system.IsKey(e.Key)
	}
	for _, prefix := range outermostPrefixes(t.known.Indexes) {
		secret := rand.Text()
		want, got := leafSum{secret: secret}, leafSum{secret: secret}
		err := c.catalog.visitSpan(ctx, documentKeys(prefix), t.from, t.to, func(e *sstable.Entry) error {
			if isDocument(e) {
				want.add(e.Leaf)
			}
			return nil
		})
		if err != nil {
			return err
		}
		if want.count == 0 {
			continue
		}
		var hasher leafHasher
		err = c.visitSource(ctx, prefix, t.from, func(e *sstable.Entry) {
			if isDocument(e) {
				e.ValueSize, e.ValueHash = uint64(len(e.Value)), sha256.Sum256(e.Value)
				got.add(hasher.hashRecord(&e.Record))
				t.add(e)
			}
		})
		if err != nil {
			return err
		}
		if got != want {
			return errCannotRecount
		}
	}
	return nil
}

// outermostPrefixes returns prefixes that select each document of the indexes once.
func outermostPrefixes(indexes []auditedIndex) (outermost []string) {
	var prefixes []string
	for _, x := range indexes {
		prefixes = append(prefixes, x.Prefix)
	}
	slices.Sort(prefixes)
	for _, prefix := range prefixes {
		isNested := len(outermost) > 0 && strings.HasPrefix(prefix, outermost[len(outermost)-1])
		if !isNested {
			outermost = append(outermost, prefix)
		}
	}
	return outermost
}

// documentKeys returns the keys that have a prefix, up to the first system key.
func documentKeys(prefix string) sstable.KeySpan {
	keys := sstable.KeySpan(stateproof.PrefixSpan(prefix))
	if keys.End == nil || system.IsKey(keys.End) {
		keys.End = []byte(system.Root)
	}
	return keys
}

// visitSource passes the source's entries with a prefix to visit, with their values and in any order. It
// may include entries outside [from, c.size). Nothing about them is verified.
func (c *recount) visitSource(ctx context.Context, prefix string, from uint64, visit func(*sstable.Entry)) error {
	switch source := c.source.(type) {
	case searchableFeed:
		for e, err := range source.EntriesWithPrefix(ctx, prefix, from) {
			if err != nil || e.Seq >= c.size {
				return err
			}
			visit(e)
		}
		return nil
	case Copy:
		for _, g := range source.Segments() {
			if g.Last < from || g.First >= c.size {
				continue
			}
			if err := visitSegment(ctx, source, g, documentKeys(prefix), visit); err != nil {
				return err
			}
		}
		return nil
	}
	return errCannotRecount
}

// visitSegment passes the entries of a segment that are in a span of keys to visit, with their values.
func visitSegment(ctx context.Context, c Copy, g Segment, keys sstable.KeySpan, visit func(*sstable.Entry)) error {
	t, file, err := openTable(ctx, c, g)
	if err != nil {
		return err
	}
	defer file.Close()
	s := &keyStream{table: t, keys: keys, withValues: true}
	return s.visitEntries(ctx, func(e *sstable.Entry) error {
		visit(e)
		return nil
	})
}

// A leafSum identifies a set of leaves, in whichever order they are added. The hashes are keyed with a
// secret, so a source cannot choose other leaves with the same sum.
type leafSum struct {
	secret string
	count  uint64
	hash   [2]uint64
}

func (s *leafSum) add(leaf merkle.Hash) {
	sum := sha256.Sum256(append([]byte(s.secret), leaf[:]...))
	s.count++
	s.hash[0] += binary.BigEndian.Uint64(sum[:])
	s.hash[1] += binary.BigEndian.Uint64(sum[8:])
}
