package tier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// The sweep does not wait for a removed member, or a routine scribe leave would hold objects forever. A
// member that was removed during a partition may still run, and may even continue the ledger by a
// failover. Its log then records objects that the sweep has deleted.
//
// Their entries are still in the store, because a sweep deletes an object only once a published one has
// absorbed it. The cluster that has failed over does not delete that larger object either: the object
// is needed until a publication has all of its entries (isObjectNeeded), and a publication waits for the
// missing objects (gaps.go). The scrubber therefore rebuilds an absorbed segment from the larger object,
// and the refiller of the store's owner uploads the result.
//
// The larger object is found by its name. The publication that describes it may be gone, because
// scribe store take --discard-former drops it.

// An absorbedError explains why a segment whose object has been swept is not rebuilt yet.
type absorbedError struct {
	span  manifest.Range
	into  string // the name of the object that has the entries
	cause error
}

func (e *absorbedError) Error() string {
	return fmt.Sprintf("a cluster that does not have this node as a member has compacted entries %d to %d into %s, and has "+
		"deleted their own object; no entry is lost, but this node cannot read them until it has rebuilt the segment: %v",
		e.span.FirstSeq, e.span.LastSeq, e.into, e.cause)
}

// rebuildAbsorbed handles a segment whose object was found to have the given corruption. It reports
// whether the cause is that a larger object has absorbed the segment. If so, this node has the segment's
// file afterwards, or the error is an *absorbedError. Any other error leaves the cause unknown.
func (s *Scrubber) rebuildAbsorbed(ctx context.Context, id string, corruption *vfs.CorruptError) (isAbsorbed bool, err error) {
	if s.daemon == nil || corruption == nil || corruption.Reason != objstore.ReasonMissing {
		return false, nil
	}
	first, last, err := tlog.ParseSegmentID(id)
	if err != nil {
		return false, err
	}
	span := manifest.Range{FirstSeq: first, LastSeq: last}
	candidates, err := s.listAbsorbing(ctx, span)
	if err != nil {
		return false, err
	}

	for _, o := range candidates {
		err := s.extractSegment(ctx, span, o)
		switch {
		case err == nil:
			return true, nil
		case vfs.IsCorrupt(err), errors.Is(err, ledger.ErrNoSegment):
			// The object is corrupt, has just been swept too, or belongs to another history.
		default:
			return true, &absorbedError{span: span, into: o.Key, cause: err}
		}
	}
	return false, nil
}

// listAbsorbing returns the objects whose names include span and further seqs, smallest first.
func (s *Scrubber) listAbsorbing(ctx context.Context, span manifest.Range) ([]objstore.Object, error) {
	listed, _, err := listSegmentObjects(ctx, s.store, s.daemon.retry)
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(listed, func(name string, _ objstore.Object) bool {
		p, err := objstore.ParseSegmentName(name)
		includesSpan := err == nil && p.FirstSeq <= span.FirstSeq && span.LastSeq <= p.LastSeq
		return !includesSpan || p.LastSeq-p.FirstSeq == span.LastSeq-span.FirstSeq
	})
	return slices.SortedFunc(maps.Values(listed), func(a, b objstore.Object) int {
		return cmp.Or(cmp.Compare(a.Size, b.Size), cmp.Compare(a.Key, b.Key))
	}), nil
}

// extractSegment rebuilds the file of a segment from a larger object, unless this node has that file.
func (s *Scrubber) extractSegment(ctx context.Context, span manifest.Range, from objstore.Object) error {
	placed := s.host.Ledger().Placements()
	i := slices.IndexFunc(placed, func(p ledger.Placed) bool { return p.FirstSeq == span.FirstSeq && p.LastSeq == span.LastSeq })
	if i < 0 {
		return ledger.ErrNoSegment
	}
	if !placed[i].Cold {
		return nil
	}
	if free := s.host.FreeBytes(); free < placed[i].Bytes {
		return fmt.Errorf("free %s on its disk, in addition to the node's reserve", humanize.Size(placed[i].Bytes-free))
	}

	source, err := s.describeObject(from)
	if err != nil {
		return err
	}
	return s.host.Ledger().Extract(ctx, tlog.SegmentID(span.FirstSeq, span.LastSeq), source)
}

// describeObject returns the segment that an object claims to be. That claim needs no check, because
// Ledger.Extract verifies its result against this ledger's own record.
func (s *Scrubber) describeObject(listed objstore.Object) (manifest.Segment, error) {
	o := manifest.Object{Name: listed.Key, Bytes: uint64(listed.Size)}
	src, err := s.daemon.cold.Open(o, nil)
	if err != nil {
		return manifest.Segment{}, err
	}
	table, err := sstable.Open(src, sstable.Options{ResidentBytes: -1})
	if err != nil {
		return manifest.Segment{}, err
	}

	i := table.Info()
	return manifest.Segment{FirstSeq: i.FirstSeq, LastSeq: i.LastSeq, Entries: i.Entries, Bytes: i.Bytes, Root: i.Root,
		MinKey: i.MinKey, MaxKey: i.MaxKey, FirstTime: i.FirstTime, LastTime: i.LastTime, Tier: manifest.Cold, Object: o}, nil
}

// recordAbsorbed records the outcome of rebuildAbsorbed for a recorded segment. It returns a finding
// unless the segment is readable.
func (s *Scrubber) recordAbsorbed(r manifest.Recorded, corruption *vfs.CorruptError, err error) *nodeapi.ScrubFinding {
	id := objectID(r)
	if err == nil {
		s.MarkGood(id)
		s.daemon.retryRefills()
		return nil
	}

	problem := nodeapi.Line(err.Error())
	s.updateCorrupt(r, func(b *corruptObject) {
		b.file, b.corruption, b.absorbed = corruption.File, corruption, problem
		b.retryAt = s.host.Now().Add(scrubPause)
	})
	s.log.Warn("failed to rebuild segment whose object was swept; will retry", "segment", id, "problem", problem,
		"retry_in", scrubPause)
	return &nodeapi.ScrubFinding{Segment: id, File: corruption.File, Reason: problem}
}

// retryRefills ends the refiller's wait for a source, because this node has a new file.
func (t *Daemon) retryRefills() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.refills.retryNow()
	t.Wake()
}
