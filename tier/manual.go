package tier

import (
	"context"
	"time"

	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// The owner of a node in manual mode, a test or a simulation, calls the functions of this file. Each does at once what a
// running daemon does in its time.

// Tune changes the options.
func (t *Daemon) Tune(edit func(*Options)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	edit(&t.opts)
}

// ScheduleRound sets when the next round begins.
func (t *Daemon) ScheduleRound(at time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.nextRound = at
}

// Evict evicts a segment's file, if that may be evicted now.
func (t *Daemon) Evict(ctx context.Context, segment string) {
	t.evict(ctx, placement{id: segment}, nil)
}

// UploadSegment uploads a segment, whether this node leads or not.
func (t *Daemon) UploadSegment(ctx context.Context, g *manifest.Segment) error {
	_, _, err := t.uploadFile(ctx, g)
	return err
}
