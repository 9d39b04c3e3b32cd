package catchup

import (
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// Options configures a Copier.
type Options struct {
	Ledger     *ledger.Ledger
	Now        func() time.Time
	Logger     *slog.Logger
	Registerer prometheus.Registerer // may be nil

	// Send queues a frame for a member and reports whether the network accepted it.
	Send func(to uint64, payload []byte) bool
	// Peers returns the ids of the other members.
	Peers func() []uint64
	// Region returns a member's region and whether it differs from this member's. By default there
	// are no regions.
	Region func(id uint64) (name string, far bool)
	// MinIndex returns the lowest snapshot index that is useful to this member: beyond its own
	// state, and not before the start of its log.
	MinIndex func() uint64
	// Stuck, if set, reports whether this member has long been unable to apply the next entry (see
	// ledger.Ledger.ApplyStuck).
	Stuck func() bool

	// Staged is called when a snapshot is complete and available from Copier.Staged.
	Staged func()
	// Irreparable is called when neither another member nor the store can replace a corrupt local
	// file.
	Irreparable func(error)
	// Repaired, if set, is called when a segment's repair completes. from is the source of the new
	// file, or empty if the old file turned out to be valid.
	Repaired func(segment, from string)
	// ObjectLost, if set, is called when no member has a file from which to restore a segment's
	// corrupt object.
	ObjectLost func(segment string)

	// LocalBytes and Keep are passed to [ledger.StageOptions], so that segments that this member
	// would evict immediately are not fetched.
	LocalBytes uint64
	Keep       func(*manifest.Segment) bool
	// Private indicates that other members may not reach this member's object store, so it also
	// serves its evicted segments.
	Private bool

	// BytesPerSecond limits serving and fetching separately. A negative value means no limit.
	BytesPerSecond int64
	// ChunkBytes is the size of a chunk. The default is the largest that members serve.
	ChunkBytes uint32
	// FirstRequest is the ID preceding the first request's. It must be random, so that responses to
	// an earlier process of this member match no request.
	FirstRequest uint64
}

func (o Options) withDefaults() Options {
	if o.Region == nil {
		o.Region = func(uint64) (string, bool) { return "", false }
	}
	if o.Stuck == nil {
		o.Stuck = func() bool { return false }
	}
	if o.Repaired == nil {
		o.Repaired = func(string, string) {}
	}
	if o.ObjectLost == nil {
		o.ObjectLost = func(string) {}
	}
	if o.ChunkBytes == 0 {
		o.ChunkBytes = maxChunkBytes
	}
	return o
}

// rateBurst is the rate limiter's burst, expressed as a duration. It is short, to spread the load.
const rateBurst = time.Second / 32

// rateOf returns a limiter for one direction.
func rateOf(o *Options) quota.Bandwidth {
	return quota.Bandwidth{BytesPerSecond: float64(o.BytesPerSecond), Burst: rateBurst}
}
