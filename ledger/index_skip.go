package ledger

import (
	"bytes"
	"slices"
	"sort"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/tlog"
)

// The rows of an index are ordered by tuple and then by document key. A query with prefixes therefore
// skips the hidden rows of a tuple by seeking to its next prefix. If the hidden rows have many tuples,
// it collects the tuples of its own documents, and seeks from one to the next. It spends on that only
// in proportion to the seeks so far, so it costs a small multiple of the cheaper of the two ways.

const (
	// firstCollection is the number of seeks before the first attempt to collect tuples.
	firstCollection = 32
	// lookupsPerSeek is the budget that a seek, with the steps before it, adds to an attempt.
	lookupsPerSeek = 4
	// maxOwnTupleBytes limits the memory of the collected tuples.
	maxOwnTupleBytes = 16 << 20
)

// A rowSkipper is the state of a query's seeks over hidden rows.
type rowSkipper struct {
	seeks, lastAttempt int
	hasTuples          bool
	tuples             []string // ascending; includes that of every visible row
}

// skipHidden moves past the current row, which is hidden, and past no visible row.
func (it *indexIterator) skipHidden() {
	q, s := &it.q, &it.skipper
	s.seeks++
	if !s.hasTuples && s.seeks >= max(firstCollection, 4*s.lastAttempt) {
		c := tupleCollector{it: it, budget: lookupsPerSeek * s.seeks}
		s.lastAttempt = s.seeks
		s.tuples, s.hasTuples = c.collect()
	}
	r, _ := q.Index.ParseRow(it.rows.head().Key)
	i, isOwn := slices.BinarySearch(s.tuples, string(r.Tuple))
	switch mayBeOwn := isOwn || !s.hasTuples; {
	case mayBeOwn && len(r.Key) == 0:
		it.rows.next()
	case mayBeOwn:
		it.rows.seek(q.positionOf(r.Tuple, q.nextVisibleKey(r.Key)))
	case q.Reverse && i == 0:
		it.rows.seek(it.rest.Start)
	case q.Reverse:
		it.rows.seek(q.positionOf(index.Tuple(s.tuples[i-1]), []byte(system.Root)))
	case i == len(s.tuples):
		it.rows.seek(it.rest.End)
	default:
		it.rows.seek(q.positionOf(index.Tuple(s.tuples[i]), nil))
	}
}

// positionOf returns the position at which the rows of a tuple and a document key start.
func (q *IndexQuery) positionOf(t index.Tuple, key []byte) []byte {
	return index.Group((&index.Row{Index: q.Index.ID, Tuple: t, Key: key}).AppendKey(nil))
}

// nextVisibleKey returns the key at which the hidden keys around key end, in the query's direction.
func (q *IndexQuery) nextVisibleKey(key []byte) []byte {
	i, _ := slices.BinarySearch(q.Prefixes, string(key))
	switch {
	case q.Reverse && i == 0:
		return []byte{0} // only the markers without a key precede it
	case q.Reverse:
		return stateproof.PrefixSpan(q.Prefixes[i-1]).End
	case i == len(q.Prefixes):
		return []byte(system.Root)
	}
	return []byte(q.Prefixes[i])
}

// A tupleCollector makes one attempt to find the tuples of all visible versions of a query.
type tupleCollector struct {
	it     *indexIterator
	budget int // in lookups
	tuples []string
	bytes  int
}

// collect reports false if it exceeds a limit or a read fails. The query then steps over hidden rows.
func (c *tupleCollector) collect() (tuples []string, ok bool) {
	q := &c.it.q
	var own Selection
	for _, s := range stateproof.Scope(q.Prefixes).Spans(stateproof.PrefixSpan(q.Index.Prefix)) {
		own.Spans = append(own.Spans, KeySpan{Start: s.Start, End: s.End})
	}
	versions, err := c.it.ledger.Entries(EntriesOptions{End: q.Size, Only: &own})
	if err != nil {
		return nil, false
	}
	defer versions.Close()
	var encrypted []uint64
	for versions.Next() {
		switch e := versions.Entry(); {
		case !c.spend(1 + len(e.Value)/bytesPerLookup):
			return nil, false
		case e.Op != tlog.OpPut || !q.Index.Covers(e.Key):
		case erasure.IsEnvelope(e.ContentType) && q.Supplement.Clear > 0:
			encrypted = append(encrypted, e.Seq)
		default:
			value := index.NewValue(erasure.IsEnvelope(e.ContentType), e.Value, nil)
			ordinary, outcome := q.Index.Tuples(e.Key, &value)
			c.add(ordinary...)
			if q.Supplement.Exists {
				c.add(q.Index.SupplementTuples(q.Supplement, e.Key, &value, outcome)...)
			}
		}
	}
	if versions.Err() != nil || !c.addStored(encrypted) {
		return nil, false
	}
	slices.Sort(c.tuples)
	return slices.Compact(c.tuples), true
}

// spend reports whether the attempt may continue after that many more lookups.
func (c *tupleCollector) spend(lookups int) bool {
	before, it := c.budget, c.it
	c.budget -= lookups
	if before/yieldRows != c.budget/yieldRows && it.q.Yield != nil && it.err == nil {
		it.err = it.q.Yield()
	}
	isTooLarge := it.ledger.opts.thresholds.IsExceeded("ledger.maxOwnTupleBytes", c.bytes, maxOwnTupleBytes)
	return c.budget >= 0 && !isTooLarge && it.err == nil
}

// add keeps those of the tuples that can have rows in the rest of the query.
func (c *tupleCollector) add(tuples ...index.Tuple) {
	const headerBytes = 16
	for _, t := range tuples {
		rows := c.it.rest.Intersect(index.Span{Start: c.it.q.positionOf(t, nil), End: c.it.q.positionOf(t, []byte(system.Root))})
		if bytes.Compare(rows.Start, rows.End) < 0 {
			c.tuples, c.bytes = append(c.tuples, string(t)), c.bytes+headerBytes+len(t)
		}
	}
}

// addStored adds the tuples of encrypted versions, whose seqs ascend. Their plaintext may be erased, so
// it reads each one's row. Both writes and backfills append rows in the order of their documents.
func (c *tupleCollector) addStored(seqs []uint64) bool {
	x := c.it.ledger.Indexes().ByID(c.it.q.Index.ID)
	if x == nil {
		return false
	}
	end := c.it.q.Size
	for _, seq := range slices.Backward(seqs) {
		end = min(end, seq)
		if seq < x.Added && x.Added <= x.Declared {
			end = x.Added + 1 + uint64(sort.Search(int(x.Declared-x.Added), func(i int) bool {
				r, _ := c.rowBefore(x.Added+1+uint64(i), x.Added, x.Added)
				return r != nil && r.Seq >= seq
			}))
		}
		var r *index.Row
		r, end = c.rowBefore(end, 0, seq+1)
		if r == nil || r.Seq != seq {
			return false
		}
		c.add(r.Tuple)
	}
	return true
}

// rowBefore returns the last row of the supplement among the entries in [from, end) whose document's
// seq is less than below, and the row's own seq. It returns nil if it finds none within the budget.
func (c *tupleCollector) rowBefore(end, from, below uint64) (*index.Row, uint64) {
	for ; end > from && c.spend(1); end-- {
		e, err := c.it.view.entryAt(end-1, true)
		if err != nil {
			break
		}
		if id, s, ok := index.SupplementHeader(e.Key); ok && id == c.it.q.Index.ID && s == c.it.q.Supplement {
			if r, ok := c.it.q.Index.ParseRow(e.Key); ok && r.Seq < below {
				return &r, end - 1
			}
		}
	}
	return nil, 0
}
