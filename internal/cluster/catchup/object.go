package catchup

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/vfs"
)

// A missing segment that has an object comes from the first of these that can give it:
//
//	1. a member other than the one that offers the snapshot, which is the leader and has the writes to do
//	2. the object store
//	3. the leader
//
// A repair asks every member before the store. Segments that this member would evict at once are not fetched at all
// (ledger.StageOptions.LocalBytes).

const (
	// storePieceBytes is the size of one request to the store, and storeTimeout how long it may take. The fetcher does
	// nothing else meanwhile.
	storePieceBytes = 4 << 20
	storeTimeout    = 10 * time.Second
	// damagedObjectPause is the pause before the store is asked again after it gave a damaged object.
	damagedObjectPause = time.Minute
)

// provider is who gives the next piece of a segment.
type provider uint8

const (
	memberProvides provider = iota
	storeProvides
	nobodyProvides // for now
)

// chooseProvider returns who gives the next piece of a segment that has no source yet. If a member other than the leader can
// give it, that one becomes the segment's source.
func (s *Copier) chooseProvider(c *segmentCopy, now time.Time) provider {
	if relay := s.relay(); relay != nil && !c.storeBegun && !slices.Contains(c.excluded, relay.id) {
		c.from = relay
		return memberProvides
	}
	if c.objectDamaged || !s.staging.HasObject(c.part) {
		return memberProvides
	}
	if !c.storeBegun {
		mayGive := s.mayGive(c, now)
		suits := func(o *source) bool {
			return (s.current.repair || o.id != s.current.From && !o.far) && mayGive(o)
		}
		if c.from = s.idleSource(now, suits); c.from != nil {
			return memberProvides
		}
		if slices.ContainsFunc(s.sources, suits) {
			return nobodyProvides // it is busy, and may have the segment
		}
	}
	switch {
	case now.Before(s.storeRetryAt) && len(c.excluded) < len(s.sources):
		return memberProvides // the leader is left
	case now.Before(s.storeRetryAt) || s.rate.Wait(now) > 0:
		return nobodyProvides
	}
	return storeProvides
}

// fetchObject fetches the next piece of a segment's object from the store.
func (s *Copier) fetchObject(c *segmentCopy, now time.Time) error {
	ctx, cancel := context.WithTimeout(context.Background(), storeTimeout)
	defer cancel()
	n, done, err := s.staging.FetchObject(ctx, c.part, storePieceBytes)
	s.rate.Take(now, int64(n))
	s.fetched += n
	if n > 0 {
		s.renewShare()
	}
	s.metrics.storeBytes.Add(float64(n))
	var cold *ledger.ColdError
	switch {
	case err == nil && !done:
		c.storeBegun = true
	case err == nil:
		s.segments = slices.DeleteFunc(s.segments, func(o *segmentCopy) bool { return o == c })
		s.metrics.storeSegments.Inc()
		s.recordOrigin(c, nodeapi.FromStore)
		s.opts.Logger.Info("segment fetched from the object store", "segment", c.part.ID(), "bytes", n)
	case !errors.As(err, &cold):
		return err
	default:
		c.storeBegun, c.objectDamaged = false, vfs.IsCorrupt(err)
		pause := fetchPause
		if c.objectDamaged {
			pause = damagedObjectPause
		}
		s.storeRetryAt = now.Add(pause)
		s.opts.Logger.Warn("a segment cannot be had from the object store now", "segment", c.part.ID(), "error", err,
			"left_alone_for", pause)
	}
	return nil
}

// recordOrigin records where a segment of a repair came from.
func (s *Copier) recordOrigin(c *segmentCopy, from string) {
	if s.origins != nil {
		s.origins[c.part.ID()] = from
	}
}

// giveUpObject ends the search for a file that a damaged object could be made of, because no member has one of its length.
// This node's state does not depend on the object, so the node goes on.
func (s *Copier) giveUpObject(c *segmentCopy) {
	id := c.part.ID()
	s.opts.Logger.Error("the object of a segment is damaged, and no member has a file of its length", "segment", id)
	s.clearDamaged(map[string]bool{id: true})
	s.reset() // the next step begins with what is left
	s.opts.ObjectLost(id)
}
