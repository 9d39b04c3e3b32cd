package stateproof

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/tlog"
)

// A State is what a verified proof shows of the ledger's first Size entries.
type State struct {
	Size     uint64
	Segments []Segment // adjacent, newest first

	tail      []*knownEntry // from the end of the segments up to Size
	later     []*knownEntry // those that the checkpoint covers, from Size on
	uncovered uint64        // the entries below it are in no segment of the proof
	Contents
}

// Contents holds what a proof offers beside its records.
type Contents struct {
	values  []Value
	batches []Run
}

// MaxFollowing limits the entries after its state that a proof shows on request.
const MaxFollowing = 2048

// NewestBefore is like Newest among the first size entries, which can extend beyond the state. It reports
// whether the proof decides that.
func (s *State) NewestBefore(key []byte, size uint64) (*tlog.Record, bool) {
	following, err := View{entries: s.later}.run(s.Size, size)
	if err != nil || size < s.Size {
		return nil, false
	}
	for _, e := range slices.Backward(following) {
		if isVersionOf(&e.Record, key) {
			return &e.Record, true
		}
	}
	r, err := s.Newest(key)
	return r, err == nil
}

// Newest returns the newest version of key, which may be a delete, or nil if the key has none.
func (s *State) Newest(key []byte) (newest *tlog.Record, _ error) {
	isAll := s.walkVersions(key, func(r *tlog.Record) bool {
		newest = r
		return false
	})
	if newest == nil && !isAll {
		return nil, undecidedError(key)
	}
	return newest, nil
}

// Versions returns the newest versions of key without omissions, newest first, as far as the proof
// shows them. It reports whether the key has no older ones. It returns an error if it can do neither.
func (s *State) Versions(key []byte) (versions []tlog.Record, isAll bool, _ error) {
	isAll = s.walkVersions(key, func(r *tlog.Record) bool {
		versions = append(versions, *r)
		return true
	})
	if versions == nil && !isAll {
		return nil, false, undecidedError(key)
	}
	return versions, isAll, nil
}

func undecidedError(key []byte) error {
	return fmt.Errorf("the proof may omit a version of key %.100q", key)
}

// walkVersions passes the consecutive versions of key to visit, newest first, until visit returns
// false or the proof ends. It reports whether it has passed all versions.
func (s *State) walkVersions(key []byte, visit func(*tlog.Record) bool) (isAll bool) {
	for _, e := range slices.Backward(s.tail) {
		if isVersionOf(&e.Record, key) && !visit(&e.Record) {
			return false
		}
	}
	digest := DigestOf(key)
	for i := range s.Segments {
		g := &s.Segments[i]
		if g.FirstSeq >= s.Size || g.Excludes(&digest) {
			continue
		}
		for at, _ := g.Search(key, s.Size-1); ; at++ {
			if g.HasGapBefore(at) {
				return false
			}
			r := g.versionAt(at, key)
			if r == nil {
				break
			}
			if !visit(r) {
				return false
			}
		}
	}
	return s.uncovered == 0
}

// IsComplete reports whether the segments reach back to entry 0.
func (s *State) IsComplete() bool { return s.uncovered == 0 }

// Latest returns the newest entry that the tail or the segment records show, or nil. No entry of the
// checkpoint before it has a later time.
func (s *State) Latest() (latest *tlog.Record) {
	if n := len(s.tail); n > 0 {
		latest = &s.tail[n-1].Record
	}
	for i := range s.Segments {
		if e := s.Segments[i].Entry; latest == nil || e.Seq > latest.Seq {
			latest = e
		}
	}
	return latest
}

// ClaimedValue returns what the proof offers as the value of entry seq, or nil. The caller must check
// it against the entry's record.
func (s *Contents) ClaimedValue(seq uint64) *Value {
	i, ok := slices.BinarySearchFunc(s.values, seq, func(v Value, seq uint64) int { return cmp.Compare(v.Seq, seq) })
	if !ok {
		return nil
	}
	return &s.values[i]
}

// ClaimedBatch returns the seqs of the batch of entry seq, or the zero Run. No hash covers them.
func (s *Contents) ClaimedBatch(seq uint64) Run { return findRun(s.batches, seq) }
