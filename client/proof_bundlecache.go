package client

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// keptBundles is the maximum distance between a cached bundle and the most recently proven one.
const keptBundles = 256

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

// walkCached visits the proven records of the entries [from, to), which the pin of an era covers. It
// fetches only the bundles that the cache lacks. visit must not modify a record.
func (rr *recordReader) walkCached(
	ctx context.Context, via sender, pin tlog.Checkpoint, era, from, to uint64, visit func(*tlog.Record),
) error {
	for from < to {
		name := bundleName{pin.Origin, era, from / merkle.TileWidth}
		first := name.index * merkle.TileWidth
		width := min(merkle.TileWidth, to-first)

		records := rr.bundles.get(name)
		if uint64(len(records)) < width {
			if err := rr.shared.do(ctx, fmt.Sprint("bundle ", name), func() error {
				run, err := rr.provenRecords(ctx, via, pin, first, min(first+maxRun, to))
				rr.bundles.addRun(name, run)
				return err
			}); err != nil {
				return err
			}
			continue // Another read's fetch may have ended before this one's last entry.
		}

		for i := from - first; i < width; i++ {
			visit(&records[i])
		}
		from = first + width
	}
	return nil
}
