package readonly

import (
	"context"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tier/archive"
)

// signedTime is the archive's signed timestamp, which the current publication covers.
type signedTime struct {
	sign.Time
	note string
	read time.Time // when it was first read
}

// hasRegions reports whether the cluster membership in the archived state p has regions.
func hasRegions(p *archive.Published) bool {
	m, err := raft.ParseMembership(p.State.Members)
	return err == nil && m.HasRegions()
}

// refreshTime reads the signed timestamp. If the timestamp does not match the publication,
// refreshTime keeps the previous timestamp, which is still valid.
func (a *Archive) refreshTime(ctx context.Context) {
	e := a.current.Load()
	if !e.regions {
		return
	}
	note, err := archive.ReadTime(ctx, a.store)
	a.jobs.Record(condition.Job{Goal: "read the archive's signed timestamp"}, a.opts.Now(), err)
	if err != nil && ctx.Err() == nil {
		a.opts.Logger.Warn("cannot read the archive's signed timestamp; reads with max_staleness may be rejected", "error", err)
	}
	had, now := a.time.Load(), a.opts.Now()
	t, err := sign.OpenTime(note, e.signing.Verifiers(now.UnixMicro())...)
	if err == nil && t.Checkpoint == e.Checkpoint && (had == nil || note != had.note) {
		a.time.Store(&signedTime{t, note, now})
	}
}

// maxAhead is how far in the future a timestamp may be when first read. A later timestamp indicates
// a wrong clock.
const maxAhead = 100 * time.Millisecond

// stalenessAt compares the local clock with the leader's timestamp, because a reader cannot query
// the leader. Setting the clock back does not lower the result.
func (t *signedTime) stalenessAt(now time.Time) clock.Staleness {
	then := t.read.Sub(t.At)
	if then < -maxAhead {
		return clock.Staleness{Measured: true}
	}
	return clock.Staleness{Measured: true, Known: !now.Before(t.read), AtMost: max(max(then, 0)+now.Sub(t.read), now.Sub(t.At))}
}

// Staleness returns the age of the data being served.
func (a *Archive) Staleness() clock.Staleness {
	if t := a.time.Load(); t != nil {
		return t.stalenessAt(a.opts.Now())
	}
	return clock.Staleness{Measured: a.current.Load().regions}
}

// SignedTime returns the archive's signed timestamp, if a checkpoint of size entries covers it.
func (a *Archive) SignedTime(size uint64) clock.SignedTime {
	t := a.time.Load()
	if t == nil || t.Checkpoint.Size > size {
		return clock.SignedTime{}
	}
	return clock.SignedTime{Note: t.note, Size: t.Checkpoint.Size, Age: t.stalenessAt(a.opts.Now())}
}
