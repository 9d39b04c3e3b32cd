package readonly

import (
	"context"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tier/archive"
)

// signedTime is the archive's signed time, which the edition that is served covers.
type signedTime struct {
	sign.Time
	note string
	read time.Time // when it was first read
}

// hasRegions says whether the ledger had regions at the seal point of a publication.
func hasRegions(p *archive.Published) bool {
	m, err := raft.ParseMembership(p.State.Members)
	return err == nil && m.HasRegions()
}

// refreshTime reads the signed time. One that does not fit the edition leaves the earlier one in place, which stays true.
func (a *Archive) refreshTime(ctx context.Context) {
	e := a.current.Load()
	if !e.regions {
		return
	}
	note, err := archive.ReadTime(ctx, a.store)
	if err != nil && ctx.Err() == nil {
		a.opts.Logger.Warn("the archive's signed time cannot be read, so reads with max_staleness may be refused", "error", err)
	}
	had, now := a.time.Load(), a.opts.Now()
	t, err := sign.OpenTime(note, e.signing.Verifiers(now.UnixMicro())...)
	if err == nil && t.Checkpoint == e.Checkpoint && (had == nil || note != had.note) {
		a.time.Store(&signedTime{t, note, now})
	}
}

// maxAhead is how far a signed time may lie ahead when it is first read. More shows that a clock is wrong.
const maxAhead = 100 * time.Millisecond

// age has to compare this machine's clock with the leader's, as a reader cannot ask. A clock that is set back does not lower it.
func (t *signedTime) age(now time.Time) clock.Staleness {
	then := t.read.Sub(t.At)
	if then < -maxAhead {
		return clock.Staleness{Measured: true}
	}
	return clock.Staleness{Measured: true, Known: !now.Before(t.read), AtMost: max(max(then, 0)+now.Sub(t.read), now.Sub(t.At))}
}

// Staleness returns the age of what is served.
func (a *Archive) Staleness() clock.Staleness {
	if t := a.time.Load(); t != nil {
		return t.age(a.opts.Now())
	}
	return clock.Staleness{Measured: a.current.Load().regions}
}

// SignedTime returns the archive's signed time, if a checkpoint of size entries covers it.
func (a *Archive) SignedTime(size uint64) clock.SignedTime {
	t := a.time.Load()
	if t == nil || t.Checkpoint.Size > size {
		return clock.SignedTime{}
	}
	return clock.SignedTime{Note: t.note, Size: t.Checkpoint.Size, Age: t.age(a.opts.Now())}
}
