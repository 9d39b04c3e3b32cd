package prove

import (
	"bytes"
	"fmt"
	"math"
	"math/bits"
	"slices"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
)

// minGap is the smallest number of versions that a compact proof replaces with hashes. Replacing
// fewer versions would save too little to be worth a read of their leaf tile.
const minGap = 3

// keyAfter returns the smallest key that is greater than key.
func keyAfter(key []byte) []byte { return append(slices.Clip(key), 0) }

// A run collects entries of a segment in order: the left neighbor of a range, followed by the
// versions of each key. They are consecutive, unless skipPending leaves a gap.
type run struct {
	t        *link
	it       ledger.EntryScan
	records  [][]byte // canonical records
	ordinals []uint64 // of the records
	bytes    int      // size of the records, plus an upper bound for the hashes of the gaps
	gaps     int
	head     *ledger.Entry // the next entry; nil at the end of the run
	at       uint64        // ordinal of head
	pending  uint64        // versions from head onwards, as counted by countVersions
}

// beginRun starts a run with the left neighbor of a range. That is the entry just before the newest
// version of start among the first asOf entries. If start has no such version, the next key is used
// instead.
func beginRun(t *link, start []byte, asOf uint64) (*run, error) {
	_, ordinal, _, err := t.Find(start, asOf-1)
	if err != nil {
		return nil, err
	}
	r := &run{t: t, it: t.Scan()}
	if err := r.seek(ordinal - min(ordinal, 1)); err != nil || ordinal == 0 {
		return r, err
	}
	return r, r.appendHead()
}

// seek moves head to an ordinal.
func (r *run) seek(ordinal uint64) error {
	r.it.SkipTo(ordinal)
	r.at, r.head = ordinal, nil
	if r.it.Next() {
		r.head = r.it.Entry()
	}
	return r.it.Err()
}

// isAt reports whether head is a version of key.
func (r *run) isAt(key []byte) bool { return r.head != nil && bytes.Equal(r.head.Key, key) }

// appendHead appends the head's record and advances. It does nothing if the run has ended.
func (r *run) appendHead() error {
	if r.head == nil {
		return nil
	}
	record, err := r.t.encodeRecord(*r.head)
	if err != nil {
		return err
	}
	r.records, r.ordinals, r.bytes = append(r.records, record), append(r.ordinals, r.at), r.bytes+len(record)
	return r.seek(r.at + 1)
}

// encodeRecord returns the canonical record of one of the link's entries.
func (t *link) encodeRecord(e ledger.Entry) ([]byte, error) {
	record, err := ledger.EncodeRecord(e)
	if err != nil {
		return nil, t.CorruptError(fmt.Sprintf("entry %d: %v", e.Seq, err))
	}
	return record, nil
}

// countVersions sets pending to the number of versions of key, from head onwards, with a seq of at
// least minSeq. It searches for their end instead of reading them.
func (r *run) countVersions(key []byte, minSeq uint64) error {
	r.pending = 0
	if !r.isAt(key) || r.head.Seq < minSeq {
		return nil
	}
	maxSeq := minSeq - 1
	if minSeq == 0 {
		key, maxSeq = keyAfter(key), math.MaxUint64
	}
	_, end, _, err := r.t.Find(key, maxSeq)
	if err != nil {
		return err
	}
	if end <= r.at {
		// head is one of the versions, so their end must be after it. The count would underflow
		// otherwise.
		return r.t.CorruptError(fmt.Sprintf("the index is inconsistent with entry %d", r.head.Seq))
	}
	r.pending = end - r.at
	return nil
}

// appendPending appends the pending versions.
func (r *run) appendPending() error {
	for ; r.pending > 0; r.pending-- {
		if err := r.appendHead(); err != nil {
			return err
		}
	}
	return nil
}

// skipPending is like appendPending, but leaves a gap before the last version. Both records around
// the gap are versions of the same key, which proves that the gap hides no other key.
// afterVersion indicates that the run already ends with a version of that key.
func (r *run) skipPending(afterVersion bool) error {
	if r.pending > 0 && !afterVersion {
		if err := r.appendHead(); err != nil {
			return err
		}
		r.pending--
	}
	if r.pending > minGap {
		gap := r.pending - 1
		r.pending, r.gaps = 1, r.gaps+1
		r.bytes += 2 * bits.Len64(gap) * merkle.HashSize
		if err := r.seek(r.at + gap); err != nil {
			return err
		}
	}
	return r.appendPending()
}

// skipVersions moves past the versions of key with a seq of at least minSeq, as skipPending does.
func (r *run) skipVersions(key []byte, minSeq uint64, afterVersion bool) error {
	if err := r.countVersions(key, minSeq); err != nil {
		return err
	}
	return r.skipPending(afterVersion)
}

// prove proves the run's records in the segment's tree, and verifies the proof. Only the compact
// form can have gaps.
func (r *run) prove(compact bool) (out RunOfSegment, err error) {
	if compact {
		hashes, err := r.t.MultiProof(r.ordinals)
		if err != nil {
			return out, err
		}
		return r.checkCompact(hashes)
	}

	first, last := r.ordinals[0], r.ordinals[len(r.ordinals)-1]
	out = RunOfSegment{First: first, Records: r.records}
	if out.FirstProof, err = r.t.Inclusion(first); err != nil {
		return out, err
	}
	if out.LastProof, err = r.t.Inclusion(last); err != nil {
		return out, err
	}
	if err := merkle.VerifyRun(r.hashLeaves(), first, r.t.Entries, out.FirstProof, out.LastProof, r.t.Root); err != nil {
		return out, r.mismatchError(err)
	}
	return out, nil
}

// checkCompact verifies the multi-proof of the run's records, and returns the compact form.
func (r *run) checkCompact(hashes []merkle.Hash) (RunOfSegment, error) {
	out := RunOfSegment{First: r.ordinals[0], Records: r.records, Ordinals: r.ordinals, Hashes: hashes}
	if err := merkle.VerifyMulti(r.hashLeaves(), r.ordinals, r.t.Entries, hashes, r.t.Root); err != nil {
		return out, r.mismatchError(err)
	}
	return out, nil
}

func (r *run) hashLeaves() []merkle.Hash {
	leaves := make([]merkle.Hash, len(r.records))
	for i, record := range r.records {
		leaves[i] = merkle.LeafHash(record)
	}
	return leaves
}

// mismatchError returns the error for records whose proof does not lead to the link's root.
func (r *run) mismatchError(cause error) error {
	first, last := r.ordinals[0], r.ordinals[len(r.ordinals)-1]
	return r.t.CorruptError(fmt.Sprintf("the entries at ordinals %d to %d: %v", first, last, cause))
}
