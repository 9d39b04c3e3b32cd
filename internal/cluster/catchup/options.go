package catchup

import (
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// Options are what a Copier needs of its member.
type Options struct {
	Ledger     *ledger.Ledger
	Now        func() time.Time
	Logger     *slog.Logger
	Registerer prometheus.Registerer // may be nil

	// Send gives a frame to the network, which may refuse it.
	Send func(to uint64, payload []byte) bool
	// Peers returns the ids of the other members.
	Peers func() []uint64
	// Region returns the region of a member, and whether it is another one than this member's. Default: none, and no.
	Region func(id uint64) (name string, far bool)
	// MinIndex returns the least index of a snapshot that is of use to this member: beyond its own state, and not before the
	// start of its log.
	MinIndex func() uint64
	// Stuck says that this member has long been unable to apply the next entry (ledger.Ledger.ApplyStuck). Default: never.
	Stuck func() bool

	// Staged is called when a snapshot has arrived whole; Copier.Staged then returns it.
	Staged func()
	// Irreparable is called when neither another member nor the store has a file that is damaged here.
	Irreparable func(error)
	// Repaired is called when the repair of a segment is over. from is where its new file came from; empty when the old one
	// was read again and is whole. May be nil.
	Repaired func(segment, from string)
	// ObjectLost is called when no member has a file that a segment's damaged object could be made of. May be nil.
	ObjectLost func(segment string)

	// LocalBytes and Keep are those of [ledger.StageOptions]: segments that this member would evict at once are not fetched.
	LocalBytes uint64
	Keep       func(*manifest.Segment) bool
	// Private says that other members do not reach the store with this member's evicted segments, which are therefore served,
	// too.
	Private bool

	// BytesPerSecond bounds what is served and, by itself, what is fetched. Negative: no bound.
	BytesPerSecond int64
	// ChunkBytes is the length of a piece. Default: the greatest that members serve.
	ChunkBytes uint32
	// FirstRequest is the id before that of the first request. It must be random, so that answers to an earlier process of this
	// member match no request.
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

// rateBurst is the time whose bytes may be sent at once. It is short, to spread the load.
const rateBurst = time.Second / 32

// rateOf returns a limiter for one direction.
func rateOf(o *Options) quota.Bandwidth {
	return quota.Bandwidth{BytesPerSecond: float64(o.BytesPerSecond), Burst: rateBurst}
}
