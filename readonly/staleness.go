package readonly

import (
	"context"
	"time"

	"github.com/scribe-ledger/scribe/archive"
	"github.com/scribe-ledger/scribe/freshness"
	"github.com/scribe-ledger/scribe/sign"
)

// signedTime is the archive's signed time, which the edition that is served covers. The zero one says that the age is not known.
type signedTime struct {
	sign.Time
	note string
	read time.Time // when it was first read
}

// refreshTime reads the signed time. One that does not fit the edition leaves the earlier one in place, which stays true.
func (a *Archive) refreshTime(ctx context.Context) {
	note, found, err := archive.ReadTime(ctx, a.store)
	a.timeUnread.Store(err != nil)
	if err != nil && ctx.Err() == nil {
		a.opts.Logger.Warn("the archive's signed time cannot be read, so reads with max_staleness may be refused", "error", err)
	}
	if !found {
		return
	}
	a.time.CompareAndSwap(nil, &signedTime{})
	e, now := a.current.Load(), a.opts.Now()
	t, err := sign.OpenTime(note, e.signing.Verifiers(now.UnixMicro())...)
	if err == nil && t.Checkpoint == e.Checkpoint && note != a.time.Load().note {
		a.time.Store(&signedTime{t, note, now})
	}
}

// maxAhead is how far a signed time may lie ahead when it is first read. More shows that a clock is wrong.
const maxAhead = 100 * time.Millisecond

// age has to compare this machine's clock with the leader's, as a reader cannot ask. A clock that is set back does not lower it.
func (t *signedTime) age(now time.Time) freshness.Age {
	then := t.read.Sub(t.At)
	if t.note == "" || then < -maxAhead {
		return freshness.Age{Measured: true}
	}
	return freshness.Age{Measured: true, Known: !now.Before(t.read), AtMost: max(max(then, 0)+now.Sub(t.read), now.Sub(t.At))}
}

// Staleness returns the age of what is served.
func (a *Archive) Staleness() freshness.Age {
	if t := a.time.Load(); t != nil {
		return t.age(a.opts.Now())
	}
	return freshness.Age{Measured: a.timeUnread.Load()}
}

// SignedTime returns the archive's signed time, if a checkpoint of size entries covers it.
func (a *Archive) SignedTime(size uint64) freshness.Signed {
	t := a.time.Load()
	if t == nil || t.Checkpoint.Size > size {
		return freshness.Signed{}
	}
	return freshness.Signed{Note: t.note, Size: t.Checkpoint.Size, Age: t.age(a.opts.Now())}
}
