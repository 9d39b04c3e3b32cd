package tier

import (
	"context"
	"errors"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
)

// fetchTimeout limits the fetch of one object. A partial download is kept for the next attempt.
const fetchTimeout = 10 * time.Minute

func (j *placer) nextFetch() *task {
	if j.running[jobFetch] > 0 || len(j.fetches) == 0 {
		return nil
	}
	p := j.fetches[0]
	j.fetches = j.fetches[1:]
	return &task{jobFetch, func(ctx context.Context) { j.fetchFile(ctx, p) }}
}

// fetchFile restores a segment's file from its object.
func (j *placer) fetchFile(ctx context.Context, p placement) {
	limited, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	err := j.host.Ledger().Fetch(limited, p.id)
	j.mu.Lock()
	defer j.mu.Unlock()
	if errors.Is(err, ledger.ErrNoSegment) || (ctx.Err() != nil && err != nil) {
		return
	}
	j.recordResult(jobFetch, err)
	j.heat.resetCold(p.firstSeq)
	if err == nil {
		j.fetchStreak = nil
		return
	}
	j.host.Logger.Warn("failed to fetch segment file; will retry", "segment", p.id, "reads",
		p.reads, "error", err)
	if j.fetchStreak.recordFailure(p.id, err) {
		j.fetchStreak, j.fetches = nil, nil
	}
}
