package cold

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A rangeRequest is the single request that a read makes.
type rangeRequest struct {
	key    uint64
	object string
	off, n int64
}

// runPoint alternates between reading keys of cold segments and requesting the same ranges
// directly, so that changes in machine speed affect both.
func runPoint(p plan) (out figures, err error) {
	way := newTraffic()
	m, err := p.openMember(p.Dir, dataPrefix, way, true, coldOnly)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, m.end()) }()
	if err := errors.Join(m.allCold(), m.awaitIdle()); err != nil {
		return nil, err
	}
	reads, err := p.findRanges(m, way, &out)
	if err != nil {
		return nil, err
	}
	var ours, plain []time.Duration
	buf := make([]byte, 1<<20)
	for i, a := range reads {
		read := func() error {
			at := time.Now()
			err := m.get(a.key)
			ours = append(ours, time.Since(at))
			return err
		}
		get := func() error {
			at := time.Now()
			err := objstore.ReadAt(context.Background(), m.store, a.object, buf[:a.n], a.off)
			plain = append(plain, time.Since(at))
			return err
		}
		first, second := read, get
		if i%2 == 1 {
			first, second = get, read
		}
		if err := errors.Join(first(), second()); err != nil {
			return nil, err
		}
	}
	store, own := measure.Percentile(plain, 50), measure.Percentile(ours, 50)
	out.add("point read: the store's own GET, median, ms", ms(store))
	out.add("point read, median, ms", ms(own))
	out.add("point read: difference of medians, ms", ms(own-store))
	out.add("point read: the store's own GET, p99, ms", ms(measure.Percentile(plain, 99)))
	out.add("point read, p99, ms", ms(measure.Percentile(ours, 99)))
	return out, nil
}

// coldOnly disables the block cache and the tiering daemon.
func coldOnly(o *node.Options) { o.Ledger.BlockCacheBytes, o.Tier.Interval = -1, time.Hour }

// findRanges reads each key once, which also warms the store's page cache, and returns the requests
// that the reads made.
func (p plan) findRanges(m *benchNode, way *traffic, out *figures) ([]rangeRequest, error) {
	way.reset()
	prefix := "/" + p.Bucket.Name + "/" + dataPrefix + "/"
	var list []rangeRequest
	var sum, most trafficCounts
	for i := range p.Reads {
		key := drawn(i, p.Entries)
		if err := m.get(key); err != nil {
			return nil, err
		}
		got, err := way.take()
		if err == nil && got.requests == 0 {
			err = errors.New("it made no request")
		}
		if err != nil {
			return nil, fmt.Errorf("reading key %d: %w", key, err)
		}
		most.requests, most.bytes = max(most.requests, got.requests), max(most.bytes, got.bytes)
		sum.requests, sum.bytes = sum.requests+got.requests, sum.bytes+got.bytes
		if got.requests == 1 { // Reads with several requests have no single GET to compare with.
			list = append(list, rangeRequest{key, strings.TrimPrefix(got.path, prefix), got.off, got.n})
		}
	}
	out.add("point read: requests, mean", float64(sum.requests)/float64(p.Reads))
	out.add("point read: requests, most", float64(most.requests))
	out.add("point read: bytes, mean", float64(sum.bytes)/float64(p.Reads))
	out.add("point read: bytes, most", float64(most.bytes))
	return list, nil
}
