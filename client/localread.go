package client

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// localRead is a read whose age a signed time proves, so that none of its requests needs the leader. It travels in the context.
type localRead struct {
	want     Consistency
	signed   sign.Time
	endpoint string // that has shown it
	entries  uint64 // that a server must have applied for its answer to be of use
}

type localKey struct{}

func (l *localRead) in(ctx context.Context) context.Context {
	return context.WithValue(ctx, localKey{}, l)
}

// localOf returns nil outside of a localRead.
func localOf(ctx context.Context) *localRead {
	l, _ := ctx.Value(localKey{}).(*localRead)
	return l
}

// needing returns the context for requests that a server with fewer entries would answer otherwise.
func needing(ctx context.Context, entries uint64) context.Context {
	if l := localOf(ctx); l != nil {
		return (&localRead{l.want, l.signed, l.endpoint, entries}).in(ctx)
	}
	return ctx
}

// doLocally sends a request as a stale one. A server may lack what another one has shown; then the request is repeated as a linearizable one.
func (c *Client) doLocally(ctx context.Context, r *call, read *localRead) (*answer, error) {
	ctx = (*localRead)(nil).in(ctx)
	path, params, has := strings.Cut(r.target, "?")
	if strings.Contains(params, "consistency=") {
		return c.do(ctx, r)
	}
	var q query
	read.want.addTo(&q)
	stale := *r
	if stale.target = path + q.String(); has {
		stale.target += "&" + params
	}
	a, err := c.do(ctx, &stale)
	lags := isNotFound(err) || IsCode(err, CodeNoRoute, CodeBadRequest)
	if err == nil && !r.unread {
		last, unknown := strconv.ParseUint(a.header.Get("X-Scribe-Applied"), 10, 64)
		lags = unknown == nil && last+1 < read.entries
	}
	if lags {
		return c.do(ctx, r)
	}
	return a, err
}

const (
	// maxUnsealed bounds the entries behind a proof's segments that a localRead checks. With more, the ledger is asked to seal.
	maxUnsealed = 1 << 20
	// keptBundles is how far a bundle of provenBundles may lie from the one that was proven last.
	keptBundles = 256
)

// provenBundles are the newest entry bundles that were proven, so that many reads fetch an entry once.
type provenBundles struct {
	mu   sync.Mutex
	kept map[bundleName][]tlog.Record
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

// keep takes in the records of a run that begins with the named bundle.
func (b *provenBundles) keep(name bundleName, records []tlog.Record) {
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

// reachPin makes the proof of a localRead reach the pin, which covers the signed time. Of the entries on the way it keeps those of the keys.
func (c *Client) reachPin(ctx context.Context, x *extent, keys span) error {
	pin, era := c.history.newest()
	if t := localOf(ctx).signed.Checkpoint; pin.Origin != t.Origin || pin.Origin != x.checkpoint.Origin || pin.Size < t.Size {
		return fmt.Errorf("%w: the answer is of another origin than the pin, or the pin was replaced meanwhile", ErrUnprovable)
	}
	for x.asOf < pin.Size {
		name := bundleName{pin.Origin, era, x.asOf / merkle.TileWidth}
		first := name.index * merkle.TileWidth
		width := min(merkle.TileWidth, pin.Size-first)
		records := c.bundles.get(name)
		if uint64(len(records)) < width {
			if err := c.shared.do(ctx, fmt.Sprint("bundle ", name), func() error {
				run, err := c.provenRecords(ctx, pin, first, min(first+maxRun, pin.Size))
				c.bundles.keep(name, run)
				return err
			}); err != nil {
				return err
			}
			continue
		}
		for i := x.asOf - first; i < width; i++ {
			if isVersionIn(&records[i], keys.start, keys.end) {
				x.unsealed = append(x.unsealed, records[i])
			}
		}
		x.checkpoint, x.asOf = pin, first+width
	}
	return nil
}
