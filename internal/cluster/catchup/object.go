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

// A missing segment that has an object is fetched from the first of these that can supply it:
//
//  1. A member other than the one that offered the snapshot, which is the leader and is busy with
//     writes.
//  2. The object store.
//  3. The leader.
//
// A repair tries every member before the store. Segments that this member would evict immediately
// are not fetched (see ledger.StageOptions.LocalBytes).

const (
	// storeChunkBytes is the size of an object store request, and storeTimeout is its timeout. The
	// fetcher is blocked during the request. A request that times out keeps what it has received.
	storeChunkBytes = 4 << 20
	storeTimeout    = 10 * time.Second
	// corruptObjectPause is the backoff after the store returns a corrupt object.
	corruptObjectPause = time.Minute
	// failuresBeforeStore is the number of failures in a row after which the store is preferred to a member.
	failuresBeforeStore = 2
)

// A provider is the kind of source for a segment's next chunk.
type provider uint8

const (
	memberProvides provider = iota
	storeProvides
	noProvider // none is available yet
)

// chooseProvider selects the provider for a segment that has no source. If a member is preferred to
// the store, it becomes the source. If the result is memberProvides and c.from is still nil, the
// caller picks among the remaining members.
func (s *Copier) chooseProvider(c *segmentCopy, now time.Time) provider {
	// The relay comes first, even if it is still fetching the segment, so that the segment crosses
	// the link between regions once. A download from the store that has begun is continued instead.
	if relay := s.activeRelay(); relay != nil && !c.storeBegun && !slices.Contains(c.excluded, relay.id) {
		c.from = relay
		return memberProvides
	}
	if c.objectCorrupt || !s.staging.HasObject(c.part) {
		// The store has no usable copy.
		return memberProvides
	}

	// A member sends the segment file, which cannot continue a partly downloaded object. Only a
	// slow store is worth giving that download up.
	if !c.storeBegun || c.isStoreSlow {
		mayGive := s.sourceFilter(c, now)
		suits := func(o *source) bool {
			// The store normally precedes the leader and the members of other regions. They come
			// first in a repair, and if the store is slow, which would otherwise limit the speed of
			// the whole catch-up.
			precedesStore := c.isStoreSlow || s.current.repair || (o.id != s.current.From && !o.far)
			return precedesStore && o.failures < failuresBeforeStore && mayGive(o)
		}
		c.from = s.idleSource(now, suits)
		if c.from != nil {
			return memberProvides
		}
		if slices.ContainsFunc(s.sources, suits) {
			return noProvider // a busy member may have the segment
		}
	}

	// Until the retry of a store that has failed, any member that is left is better than waiting.
	switch {
	case now.Before(s.storeRetryAt) && len(c.excluded) < len(s.sources):
		return memberProvides // fall back to the leader
	case now.Before(s.storeRetryAt) || s.rate.Wait(now) > 0:
		// No member is left and the store is not due for a retry, or the rate limit is reached.
		return noProvider
	}
	return storeProvides
}

// fetchObject downloads the next chunk of a segment's object.
func (s *Copier) fetchObject(c *segmentCopy, now time.Time) error {
	ctx, cancel := context.WithTimeout(context.Background(), storeTimeout)
	defer cancel()
	n, done, err := s.staging.FetchObject(ctx, c.part, storeChunkBytes)
	s.rate.Take(now, int64(n))
	s.fetched += n
	if n > 0 {
		s.renewShare()
	}
	s.metrics.storeBytes.Add(float64(n))
	// A store that is slow, but still sends, has not failed. Unless a member can supply the segment,
	// the next request continues after these bytes.
	c.isStoreSlow = n > 0 && errors.As(err, new(*ledger.ColdError)) && !vfs.IsCorrupt(err)
	switch {
	case err == nil && !done, c.isStoreSlow:
		c.storeBegun = true
	case err == nil:
		s.segments = slices.DeleteFunc(s.segments, func(o *segmentCopy) bool { return o == c })
		s.metrics.storeSegments.Inc()
		s.recordOrigin(c, nodeapi.FromStore)
		s.opts.Logger.Info("segment fetched from the object store", "segment", c.part.ID(), "bytes", n)
	case !errors.As(err, new(*ledger.ColdError)):
		return err
	default:
		c.storeBegun, c.objectCorrupt = false, vfs.IsCorrupt(err)
		pause := fetchPause
		if c.objectCorrupt {
			pause = corruptObjectPause
		}
		s.storeRetryAt = now.Add(pause)
		s.opts.Logger.Warn("failed to fetch segment from the object store", "segment", c.part.ID(), "error", err,
			"left_alone_for", pause)
	}
	return nil
}

// recordOrigin records the source of a repaired segment.
func (s *Copier) recordOrigin(c *segmentCopy, from string) {
	if s.origins != nil {
		s.origins[c.part.ID()] = from
	}
}

// giveUpObject abandons the repair of a corrupt object when no member has a segment file of the
// same length as the object. This node's state does not depend on the object, so the node keeps
// running.
func (s *Copier) giveUpObject(c *segmentCopy) {
	id := c.part.ID()
	s.opts.Logger.Error("segment object is corrupt, and no member has a file of the same length", "segment", id)
	s.clearCorrupt(map[string]bool{id: true})
	s.reset() // the next step starts any remaining work
	s.opts.ObjectLost(id)
}
