package tier

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A restore needs the published manifest and checkpoint, and tiles, as well as the segments. The daemon
// replaces those objects if they are missing, but does not read them again. The scrubber therefore
// checks that the store still delivers them.

const (
	// publishedID takes the place of a segment's ID in a finding about these objects.
	publishedID = "manifest"
	// publishedRetry is the time between checks while the store withholds one of them.
	publishedRetry = time.Minute
)

// publishedStep checks the published state if that is due.
func (s *Scrubber) publishedStep(now time.Time) bool {
	s.mu.Lock()
	isDue := !s.publishedAt.IsZero() && !now.Before(s.publishedAt)
	s.mu.Unlock()
	if !isDue || !s.ReadsObjects() {
		return false
	}
	s.scrubPublished(s.ctx)
	return true
}

// scrubPublished returns a finding if the store withholds the published state. Other failures are
// those of the store as a whole or of missing objects, which the daemon reports.
func (s *Scrubber) scrubPublished(ctx context.Context) *nodeapi.ScrubFinding {
	err := readPublishedObjects(ctx, s.store)
	if ctx.Err() != nil {
		return nil
	}
	now := s.host.Now()
	isWithheld := errors.Is(err, objstore.ErrArchived) || errors.Is(err, objstore.ErrAccessDenied)
	if !isWithheld {
		s.jobs.Forget(publishedAccessJob)
		s.schedulePublished(time.Time{})
		return nil
	}
	err = fmt.Errorf("%w%s", err, objstore.Advice(err))
	if errors.Is(err, objstore.ErrArchived) {
		s.jobs.RecordFinal(publishedAccessJob, "", err)
	} else {
		s.jobs.Record(publishedAccessJob, now, err)
	}
	s.schedulePublished(now.Add(publishedRetry))
	return &nodeapi.ScrubFinding{Segment: publishedID, File: s.store.Name(), Reason: "the published state cannot be read now: " + nodeapi.Line(err.Error())}
}

// schedulePublished sets the time of the next check. The zero time cancels it.
func (s *Scrubber) schedulePublished(at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.publishedAt = at
}

// readPublishedObjects reads the published state, and the first tile. A lifecycle rule reaches that
// tile before the others, because it is the oldest.
func readPublishedObjects(ctx context.Context, store objstore.Store) error {
	p, err := archive.Read(ctx, store)
	if err != nil {
		return err
	}
	first := merkle.Tile{Width: merkle.TileWidthAt(0, 0, p.State.TreeSize)}
	_, _, err = objstore.ReadAll(ctx, store, objstore.TileName(first), int64(merkle.TileWidth*len(merkle.Hash{})))
	return err
}
