package client

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// A localRead is a read whose age is proven by a signed time, so that none of its requests needs
// the leader. It is carried in the context.
type localRead struct {
	want     Consistency
	signed   sign.Time
	endpoint string // the endpoint that returned the signed time
	entries  uint64 // number of entries that a server must have applied to serve the read
}

type localKey struct{}

func (l *localRead) attachTo(ctx context.Context) context.Context {
	return context.WithValue(ctx, localKey{}, l)
}

// localOf returns the localRead in ctx, or nil.
func localOf(ctx context.Context) *localRead {
	l, _ := ctx.Value(localKey{}).(*localRead)
	return l
}

// withMinEntries returns a context for requests that need a server with at least that many entries
// applied.
func withMinEntries(ctx context.Context, entries uint64) context.Context {
	if l := localOf(ctx); l != nil {
		return (&localRead{l.want, l.signed, l.endpoint, entries}).attachTo(ctx)
	}
	return ctx
}

// doLocally sends a request as a stale read. If the server lacks entries that another server has
// returned, it repeats the request as a linearizable read.
func (d *dispatcher) doLocally(ctx context.Context, r *call, read *localRead) (*response, error) {
	ctx = (*localRead)(nil).attachTo(ctx)
	path, params, has := strings.Cut(r.target, "?")
	if strings.Contains(params, "consistency=") {
		return d.do(ctx, r)
	}
	var q query
	read.want.addTo(&q)
	stale := *r
	stale.target = path + q.String()
	if has {
		stale.target += "&" + params
	}
	a, err := d.do(ctx, &stale)
	lags := isNotFound(err) || IsCode(err, CodeNoRoute, CodeBadRequest)
	if err == nil && !r.unread {
		last, unknown := strconv.ParseUint(a.header.Get("X-Scribe-Applied"), 10, 64)
		lags = unknown == nil && last+1 < read.entries
	}
	if lags {
		return d.do(ctx, r)
	}
	return a, err
}

const (
	// maxUnsealed limits how many entries a localRead verifies beyond the end of a proof's
	// segments. If there are more, the client asks the ledger to sort them.
	maxUnsealed = 1 << 20
	// keptBundles is the maximum distance between a cached bundle and the most recently proven one.
	keptBundles = 256
)

// provenBundles caches the newest proven entry bundles, so that many reads fetch each entry once.
type provenBundles struct {
	mu   sync.Mutex
	kept map[bundleName][]tlog.Record

	forbidden atomic.Bool // the client's access key may not read bundles
}

type bundleName struct {
	origin     string
	era, index uint64
}

func (b *provenBundles) get(name bundleName) []tlog.Record {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.kept[name]
}

// addRun caches a run of records that starts with the named bundle.
func (b *provenBundles) addRun(name bundleName, records []tlog.Record) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.kept == nil {
		b.kept = make(map[bundleName][]tlog.Record)
	}
	for bundle := range slices.Chunk(records, merkle.TileWidth) {
		if len(bundle) > len(b.kept[name]) {
			b.kept[name] = bundle
		}
		name.index++
	}
	maps.DeleteFunc(b.kept, func(k bundleName, _ []tlog.Record) bool {
		return k.origin != name.origin || k.era != name.era || k.index+keptBundles < name.index || k.index >= name.index+keptBundles
	})
}

// reachPin extends the proof of a localRead up to the pin, which covers the signed time. It
// collects the entries of the given keys that lie between the proof's end and the pin.
func (rr *recordReader) reachPin(ctx context.Context, x *extent, keys span) error {
	pin, era := rr.history.currentPin()
	if t := localOf(ctx).signed.Checkpoint; pin.Origin != t.Origin || pin.Origin != x.checkpoint.Origin || pin.Size < t.Size {
		return fmt.Errorf("%w: the response has a different origin from the pin, or the pin was replaced during the read", ErrUnprovable)
	}
	for x.asOf < pin.Size {
		name := bundleName{pin.Origin, era, x.asOf / merkle.TileWidth}
		first := name.index * merkle.TileWidth
		width := min(merkle.TileWidth, pin.Size-first)
		records := rr.bundles.get(name)
		if uint64(len(records)) < width {
			if err := rr.shared.do(ctx, fmt.Sprint("bundle ", name), func() error {
				run, err := rr.provenRecords(ctx, pin, first, min(first+maxRun, pin.Size))
				rr.bundles.addRun(name, run)
				return err
			}); err != nil {
				return err
			}
			continue
		}
		for i := x.asOf - first; i < width; i++ {
			if verify.IsVersionIn(&records[i], keys.start, keys.end) {
				x.unsealed = append(x.unsealed, records[i])
			}
		}
		x.checkpoint, x.asOf = pin, first+width
	}
	return nil
}
