package client

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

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
func (rr *recordReader) reachPin(ctx context.Context, via sender, x *extent, keys span) error {
	pin, era := rr.history.currentPin()
	if t := via.local.signed.Checkpoint; pin.Origin != t.Origin || pin.Origin != x.checkpoint.Origin || pin.Size < t.Size {
		return fmt.Errorf("%w: the response has a different origin from the pin, or the pin was replaced during the read", ErrUnprovable)
	}
	for x.asOf < pin.Size {
		name := bundleName{pin.Origin, era, x.asOf / merkle.TileWidth}
		first := name.index * merkle.TileWidth
		width := min(merkle.TileWidth, pin.Size-first)
		records := rr.bundles.get(name)
		if uint64(len(records)) < width {
			if err := rr.shared.do(ctx, fmt.Sprint("bundle ", name), func() error {
				run, err := rr.provenRecords(ctx, via, pin, first, min(first+maxRun, pin.Size))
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
