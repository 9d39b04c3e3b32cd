package ledger

import (
	"bytes"
	"fmt"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// A run collects consecutive entries of a segment: the left neighbor of a range, followed by the
// versions of each key.
type run struct {
	t       *link
	it      entryScan
	first   uint64   // ordinal of the first record
	records [][]byte // canonical records
	head    *Entry   // the next entry; nil at the end of the segment
	before  int      // len(records) before the last key was added
}

// beginRun starts a run with the left neighbor of a range. That is the entry just before the newest
// version of start among the first asOf entries. If start has no such version, the next key is used
// instead.
func beginRun(t *link, start []byte, asOf uint64) (*run, error) {
	_, ordinal, _, err := t.Find(start, asOf-1)
	if err != nil {
		return nil, err
	}
	r := &run{t: t, first: ordinal - min(ordinal, 1)}
	r.it = t.scanFrom(r.first)
	if err := r.next(); err != nil {
		return nil, err
	}
	if r.first < ordinal {
		_, err = r.appendHead()
	}
	return r, err
}

// next advances head.
func (r *run) next() error {
	if r.head = nil; r.it.Next() {
		r.head = r.it.Entry()
	}
	return r.it.Err()
}

// appendHead appends the head's record and returns its size.
func (r *run) appendHead() (int, error) {
	e := *r.head
	e.Sum()
	record, err := tlog.AppendRecord(nil, &e.Record)
	if err != nil {
		return 0, r.t.corruptError(fmt.Sprintf("entry %d: %v", e.Seq, err))
	}
	r.records = append(r.records, record)
	return len(record), r.next()
}

// appendVersions appends the versions of key until budget is exhausted. The budget may become
// negative.
func (r *run) appendVersions(key []byte, budget *int) error {
	r.before = len(r.records)
	for *budget >= 0 && r.head != nil && bytes.Equal(r.head.Key, key) {
		n, err := r.appendHead()
		if err != nil {
			return err
		}
		*budget -= n
	}
	return nil
}

// keepNewest drops all but the newest version of the last key and ends the run.
func (r *run) keepNewest() {
	if len(r.records) > r.before {
		r.records, r.head = r.records[:r.before+1], nil
	}
}

// finish appends the right neighbor. It does nothing if the segment or the run has already ended.
func (r *run) finish() error {
	if r.head == nil {
		return nil
	}
	_, err := r.appendHead()
	return err
}

// leastKey returns the smallest next key of any run, or nil if all have ended.
func leastKey(runs []*run) (key []byte) {
	for _, r := range runs {
		if r.head != nil && (key == nil || bytes.Compare(r.head.Key, key) < 0) {
			key = r.head.Key
		}
	}
	return key
}

// prove proves the run's records in the segment's tree.
func (r *run) prove() (out RunOfSegment, err error) {
	out = RunOfSegment{First: r.first, Records: r.records}
	last := r.first + uint64(len(r.records)) - 1
	if out.FirstProof, err = r.t.Inclusion(r.first); err != nil {
		return out, err
	}
	if out.LastProof, err = r.t.Inclusion(last); err != nil {
		return out, err
	}
	leaves := make([]merkle.Hash, len(r.records))
	for i, record := range r.records {
		leaves[i] = merkle.LeafHash(record)
	}
	if err := merkle.VerifyRun(leaves, r.first, r.t.Entries, out.FirstProof, out.LastProof, r.t.Root); err != nil {
		return out, r.t.corruptError(fmt.Sprintf("the entries at ordinals %d to %d: %v", r.first, last, err))
	}
	return out, nil
}
