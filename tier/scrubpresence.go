package tier

import (
	"context"
	"time"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A pass over the objects takes days, and a node must not report itself healthy that long after its
// only copy of a segment was deleted. Every node with evicted segments therefore lists the store
// regularly, and checks the objects that are absent. The listing also shows when an object that was
// corrupt has been replaced by another member or an operator.

// presenceRounds is the number of the daemon's rounds between two listings, for each page listed.
const presenceRounds = 3

// evictedObjects returns the recorded objects that are this node's only source of their segments.
func (s *Scrubber) evictedObjects() (out []manifest.Recorded) {
	l := s.host.Ledger()
	cold := make(map[manifest.Range]bool)
	for _, p := range l.Placements() {
		cold[manifest.Range{FirstSeq: p.FirstSeq, LastSeq: p.LastSeq}] = p.Cold
	}
	for _, r := range l.Objects() {
		if cold[manifest.Range{FirstSeq: r.FirstSeq, LastSeq: r.LastSeq}] {
			out = append(out, r)
		}
	}
	return out
}

// presenceStep lists the store if that is due.
func (s *Scrubber) presenceStep(now time.Time) bool {
	if s.daemon == nil || now.Before(s.listAt) {
		return false
	}
	pause := presenceRounds * s.daemon.opts.Interval
	s.listAt = now.Add(pause)
	evicted := s.evictedObjects()
	if len(evicted) == 0 {
		return false
	}
	listed, pages, err := listSegmentObjects(s.ctx, s.store, objstore.Retry{Tries: 1})
	if err != nil {
		return true // the daemon reports an unavailable store
	}
	s.listAt = now.Add(time.Duration(pages) * pause)
	for _, r := range evicted {
		o, isPresent := listed[r.Object.Name]
		if !isPresent && s.daemon.isInFormerStore(s.ctx, r.Object) {
			continue // the segment is readable, and the daemon uploads it
		}
		if !isPresent {
			s.addSuspect(objectID(r))
		} else if s.noteVersion(objectID(r), o.ETag) {
			if corruption, err := s.readObject(s.ctx, r.Object, s.throttleRead); corruption == nil && err == nil {
				s.MarkGood(objectID(r))
			} else if err != nil {
				s.noteVersion(objectID(r), "")
			}
		}
	}
	return true
}

// noteVersion records the ETag of a segment's object. It reports whether the object is
// known as corrupt and has changed.
func (s *Scrubber) noteVersion(id string, etag string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.corruptObjects[id]
	if b == nil || b.listed == etag {
		return false
	}
	b.listed = etag
	return true
}

// recheckRefilled rereads an object that has reappeared, if the object is known as corrupt.
func (s *Scrubber) recheckRefilled(ctx context.Context, r manifest.Recorded) {
	if !s.HasCorruptObject(objectID(r)) {
		return
	}
	unpaced := func(ctx context.Context, _ int) error { return ctx.Err() }
	corruption, err := s.readObject(ctx, r.Object, unpaced)
	if corruption == nil && err == nil {
		s.MarkGood(objectID(r))
	}
}

// listSegmentObjects returns the segment objects by name. retry applies to each page.
func listSegmentObjects(ctx context.Context, store objstore.Store, retry objstore.Retry,
) (objects map[string]objstore.Object, pages int, err error) {
	objects = make(map[string]objstore.Object)
	var page objstore.Page
	for pages == 0 || page.Next != "" {
		after := page.Next
		err := retry.Do(ctx, func(ctx context.Context) (err error) {
			page, err = store.List(ctx, objstore.SegmentPrefix, after, 0)
			return err
		})
		if err != nil {
			return nil, pages, err
		}
		pages++
		for _, o := range page.Objects {
			objects[o.Key] = o
		}
	}
	return objects, pages, nil
}
