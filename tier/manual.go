package tier

import (
	"context"
	"time"

	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// These functions are for tests and simulations that run a node in manual mode. Each does
// immediately what a running daemon would do on its own schedule.

// Tune changes the options.
func (t *Daemon) Tune(edit func(*Options)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	edit(&t.opts)
}

// ScheduleRound sets the start time of the next round.
func (t *Daemon) ScheduleRound(at time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.nextRound = at
}

// Evict evicts a segment's file if it is currently evictable.
func (t *Daemon) Evict(ctx context.Context, segment string) {
	t.placement.evictFile(ctx, placement{id: segment}, nil)
}

// UploadSegment uploads a segment even if this node is not the leader.
func (t *Daemon) UploadSegment(ctx context.Context, g *manifest.Segment) error {
	_, _, err := t.uploads.uploadFile(ctx, g)
	return err
}
