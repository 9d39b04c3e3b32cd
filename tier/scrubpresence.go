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
	versions, pages, err := listSegmentObjects(s.ctx, s.store)
	if err != nil {
		return true // the daemon reports an unavailable store
	}
	s.listAt = now.Add(time.Duration(pages) * pause)
	for _, r := range evicted {
		version, isPresent := versions[r.Object.Name]
		if !isPresent {
			s.addSuspect(objectID(r))
		} else if s.noteVersion(objectID(r), version) {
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

// listSegmentObjects returns the ETag of each segment object, by name.
func listSegmentObjects(ctx context.Context, store objstore.Store) (etags map[string]string, pages int, err error) {
	etags = make(map[string]string)
	for page, err := range objstore.Pages(ctx, store, objstore.SegmentPrefix, "") {
		pages++
		if err != nil {
			return nil, pages, err
		}
		for _, o := range page.Objects {
			etags[o.Key] = o.ETag
		}
	}
	return etags, pages, nil
}
