package sim

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// A bucket is the in-memory object store of a world, with its own clock. Faults are drawn per
// request, and an outage fails all requests. Requests do not advance simulated time: their latency
// delays only the next step of the calling loop.
type bucket struct {
	w     *World
	mem   *objstore.Mem
	rand  *rand.Rand    // used only for store faults, which thus depend only on request order
	rate  float64       // clock rate
	ahead time.Duration // clock offset

	direct         bool               // set while the simulator itself accesses the store
	waited         time.Duration      // latency accumulated in the current step
	outageEnd      time.Duration      // end of the outage
	outageKind     objstore.FaultKind // kind of the outage
	healed         time.Duration      // when its faults ended
	corruptAtRest  map[string]bool    // recorded objects corrupted at rest
	corruptUploads map[string]bool    // objects corrupted during upload
	bad            badObject
	watch          storeWatch
}

// newBucket returns an empty store.
func newBucket(w *World) *bucket {
	p := &w.plan.Store
	b := &bucket{w: w, rand: rand.New(rand.NewPCG(w.cfg.Seed, 0x0b1ec75)), corruptAtRest: make(map[string]bool),
		corruptUploads: make(map[string]bool)}
	b.rate, b.ahead = 1+p.Skew*(2*b.rand.Float64()-1), time.Duration(b.rand.Int64N(int64(time.Minute)))
	b.mem = objstore.NewMem(objstore.MemOptions{PartBytes: p.PartBytes, Retention: p.Retention, Timeout: p.Timeout,
		Faults: b.drawFault, Now: b.clock, Sleep: b.sleep})
	b.watch.init(b)
	return b
}

func (b *bucket) clock() time.Time {
	return time.Unix(0, int64(epoch+b.ahead+time.Duration(float64(b.w.now)*b.rate)))
}

// sleep accounts for the latency of a request or a retry backoff.
func (b *bucket) sleep(ctx context.Context, d time.Duration) error {
	b.waited += d
	return ctx.Err()
}

// takeLatency returns and resets the latency accumulated in a step. It returns 0 if b is nil.
func (b *bucket) takeLatency() time.Duration {
	if b == nil {
		return 0
	}
	d := min(b.waited, 10*time.Second) // longer delays would not test anything more
	b.waited = 0
	return d
}

// newRanges returns a reader of cold segments that runs on the caller's goroutine.
func (b *bucket) newRanges(s objstore.Store, clock func() time.Time, draw *rand.Rand) *objstore.Ranges {
	return objstore.NewRanges(s, objstore.RangesOptions{Inline: true, HedgeShare: -1, AheadBytes: -1,
		Deadline: 24 * time.Hour, // real time
		Now:      clock, Sleep: b.sleep, Random: draw.Float64})
}

// neverEvicts reports whether a node keeps all its files. In runs that corrupt objects, some file
// must remain to repair them from.
func (b *bucket) neverEvicts(r *replica) bool { return b.w.plan.Rate[StoreRot] > 0 && r.id%2 == 1 }

// accessDirectly gives the simulator access to the store without faults or accounting.
func (b *bucket) accessDirectly(do func(s objstore.Store)) {
	b.direct = true
	do(b.mem)
	b.direct = false
}

// isRace reports whether the preflight check writes key from several goroutines concurrently.
// Nothing may depend on their order.
func isRace(key string) bool {
	return strings.HasPrefix(key, objstore.ScratchPrefix) && strings.Contains(key, "-race-")
}

// drawFault returns the fault to inject into a request.
func (b *bucket) drawFault(q objstore.Request) (f objstore.Fault) {
	w := b.w
	if b.direct || isRace(q.Key) {
		return f
	}
	if f = b.bad.faultFor(q); f.Kind != objstore.NoFault || (!w.faults && !b.isDown()) {
		return f
	}
	if w.now < b.outageEnd {
		f.Kind = b.outageKind
		w.countFault(classOf(b.outageKind))
	} else {
		at := b.rand.Float64()
		for c := StoreOverload; c <= StoreDenied; c++ {
			if at < w.plan.Rate[c] {
				f.Kind = kindOf(c)
				w.countFault(c)
				break
			}
			at -= w.plan.Rate[c]
		}
	}
	switch f.Kind {
	case objstore.Overloaded:
		if b.rand.IntN(2) == 0 {
			f.RetryAfter = time.Duration(1+b.rand.IntN(5)) * time.Second
		}
	case objstore.Cut, objstore.Flipped:
		limit := q.Len
		if limit <= 0 {
			limit = 8 << 10
		}
		f.At = b.rand.Int64N(limit)
		if f.Kind == objstore.Flipped {
			f.At *= 8
		}
	case objstore.Slow:
		f.BytesPerSecond = 1 << (10 + b.rand.IntN(10))
	}
	return f
}

// kindOf returns the request fault of a class.
func kindOf(c Class) objstore.FaultKind {
	return [...]objstore.FaultKind{objstore.Overloaded, objstore.Stalled, objstore.AnswerLost, objstore.Slow, objstore.Cut, objstore.Flipped,
		objstore.Refused}[c-StoreOverload]
}

func classOf(k objstore.FaultKind) Class {
	for c := StoreOverload; c < StoreDenied; c++ {
		if kindOf(c) == k {
			return c
		}
	}
	return StoreDenied
}

// injectFault injects an object store fault.
func (b *bucket) injectFault(c Class, r *replica) {
	w := b.w
	switch c {
	case StoreOutage:
		if b.isDown() {
			return
		}
		w.countFault(c)
		lasts := w.drawExp(pickMillis(w.rand, 1000, 5000, 20_000, 120_000))
		b.outageKind = pick(w.rand, objstore.Overloaded, objstore.Stalled, objstore.Refused, objstore.AnswerLost, objstore.Cut)
		b.outageEnd = w.now + lasts
		w.traceFault("the object store fails for %v, fault kind %d", lasts, b.outageKind)
	case StorePartition:
		w.countFault(c)
		lasts := w.drawExp(pickMillis(w.rand, 1000, 5000, 20_000))
		r.storeUnreachableUntil = w.now + lasts
		w.traceFault("node %d cannot reach the object store for %v", r.id, lasts)
	case StoreRot:
		b.injectBitRot()
	case BadObject:
		b.injectBadObject()
	case Tiering:
		if b.neverEvicts(r) {
			return
		}
		w.countFault(c)
		w.traceFault("a tiering round is requested on node %d", r.id)
		r.node.Driver().BeginTier(w.rand.IntN(2) == 0, r.clock().Add(10*time.Second))
	}
}

// goDown starts an outage that lasts until comeBack.
func (b *bucket) goDown() {
	b.outageKind, b.outageEnd = pick(b.w.rand, objstore.Overloaded, objstore.Stalled, objstore.Refused), forever
	b.w.traceFault("the object store stays down, fault kind %d", b.outageKind)
}

// isDown reports whether the outage of goDown lasts. It returns false if b is nil.
func (b *bucket) isDown() bool { return b != nil && b.outageEnd == forever }

// comeBack ends any outage. b may be nil.
func (b *bucket) comeBack() {
	if b != nil {
		b.outageEnd, b.healed = 0, b.w.now
	}
}

// explainsError reports whether an injected store fault explains err, in which case the operation
// should be retried. It returns false if b is nil.
func (b *bucket) explainsError(err error) bool {
	if b == nil || err == nil {
		return false
	}
	if b.isBadObjectError(err) {
		return true
	}
	striking := b.w.faults || b.isDown() || b.w.now < b.healed+storeGrace
	var damaged *vfs.CorruptError
	if errors.As(err, &damaged) {
		name, ok := strings.CutPrefix(damaged.File, b.mem.Name()+"/")
		return ok && (striking || b.corruptAtRest[name]) // it may have been corrupted in transit
	}
	// A segment compacted on another node is read from the store, if it is there, until the
	// compaction finishes locally.
	return striking && (errors.Is(err, objstore.ErrUnavailable) || errors.As(err, new(*ledger.ColdError)))
}

// isUnrecoverable reports whether err is a corrupt object that forces the member to exit and fetch
// a peer's state. There are two such cases. In the first, the object is needed only by a member
// that lags behind a compaction, so no node repairs it. In the second, the member cannot apply its
// next entry without the object.
func (b *bucket) isUnrecoverable(r *replica, err error) bool {
	var damaged *vfs.CorruptError
	if b == nil || !errors.As(err, &damaged) {
		return false
	}
	name, ok := strings.CutPrefix(damaged.File, b.mem.Name()+"/")
	var stuck error
	if l := r.node.Ledger(); l != nil {
		_, stuck = l.ApplyStuck()
	}
	if errors.Is(stuck, objstore.ErrAccessDenied) {
		return true // A member treats an object that it may not read like a corrupt one.
	}
	if bad := b.isBadObjectError(err); !bad && (!ok || b.isIntact(name)) {
		return false
	}
	if stuck != nil {
		return true
	}
	return !slices.ContainsFunc(b.recordedSegments(), func(r manifest.Recorded) bool { return r.Object.Name == name })
}

// storeGrace is how long after all faults end a node may still consider the store down.
const storeGrace = 10 * time.Second
