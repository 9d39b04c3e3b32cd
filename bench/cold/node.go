package cold

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"runtime/debug"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/dataset"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tier/objstore/s3store"
	"github.com/scribe-ledger/scribe/vfs"
)

// A bucket describes the store.
type bucket struct {
	Endpoint, Region, Name, AccessKey, SecretKey string

	PartBytes int64 // part size and parallelism of uploads; 0 selects the default
	Parallel  int

	// The simulated distance to the store.
	Delay time.Duration // before each response
	Rate  float64       // total bytes per second; 0 means unlimited
}

// dataPrefix is the prefix of the measured ledger's archive.
const dataPrefix = "data"

// open returns a store for the bucket. A nil transport selects the store's default.
func (b bucket) open(prefix string, transport http.RoundTripper) (*s3store.Store, error) {
	if far := (&remoteTransport{next: newTraffic().next, delay: b.Delay, rate: b.Rate}); transport == nil && (far.delay > 0 || far.rate > 0) {
		transport = far
	}
	return s3store.New(s3store.Options{PartBytes: b.PartBytes, Parallel: b.Parallel, Bucket: b.Name, Prefix: prefix, Region: b.Region, Endpoint: b.Endpoint, PathStyle: true,
		AccessKeyID: b.AccessKey, SecretAccessKey: b.SecretKey, Transport: transport})
}

// A benchNode is a single-voter node with an object store.
type benchNode struct {
	*node.Node
	store  *s3store.Store
	ranges *objstore.Ranges
}

// tuneGC configures the garbage collector as scribe-node does for these sizes.
func tuneGC(sealBytes, cacheBytes int64) {
	debug.SetGCPercent(400)
	debug.SetMemoryLimit(5*sealBytes + max(cacheBytes, 0) + objstore.ReadAheadBytes + 64<<20)
}

// openMember opens a node in dir. If restore is set, the node starts from the published archive.
func (p plan) openMember(dir, prefix string, transport http.RoundTripper, restore bool, tune func(*node.Options)) (*benchNode, error) {
	store, err := p.Bucket.open(prefix, transport)
	if err != nil {
		return nil, err
	}
	m := &benchNode{store: store, ranges: objstore.NewRanges(store, objstore.RangesOptions{HedgeShare: -1})}
	o := node.Options{FS: vfs.NewOS(), Dir: dir, NodeID: 1, RaftAddr: "localhost:1", HTTPAddr: "localhost:2",
		ScrubBytesPerSecond: -1,
		Tier:                &tier.Options{Store: store, Ranges: m.ranges, FetchReads: -1}}
	o.Ledger.SealBytes, o.Ledger.BlockCacheBytes, o.Ledger.SealAge = 64<<20, 64<<20, -1
	if p.Zstd {
		o.Ledger.Compression = segfile.Zstd
	}
	if restore {
		if o.Restore, err = archive.Read(context.Background(), store); err != nil {
			return nil, errors.Join(err, m.ranges.Close())
		}
	}
	if tune != nil {
		tune(&o)
	}
	tuneGC(o.Ledger.SealBytes, o.Ledger.BlockCacheBytes)
	if m.Node, err = node.Open(o); err != nil {
		return nil, errors.Join(err, m.ranges.Close())
	}
	return m, m.wait()
}

// wait returns once the node serves reads.
func (m *benchNode) wait() error {
	select {
	case <-m.Ready():
	case <-m.Failed():
		return errors.Join(m.Err(), m.end())
	}
	for begin := time.Now(); ; time.Sleep(time.Millisecond) {
		err := m.Barrier(context.Background())
		if err == nil || time.Since(begin) > time.Minute {
			return err
		}
	}
}

// awaitIdle returns once the tiering daemon has checked the store and is idle.
func (m *benchNode) awaitIdle() error {
	for begin := time.Now(); !m.TierStatus().Usable; time.Sleep(10 * time.Millisecond) {
		if time.Since(begin) > time.Minute {
			return fmt.Errorf("the store is not used: %s", m.TierStatus().Problem)
		}
	}
	time.Sleep(200 * time.Millisecond) // Let its first, empty pass finish.
	return nil
}

func (m *benchNode) end() error { return errors.Join(m.Close(), m.ranges.Close(), m.store.Close()) }

// get reads key i and checks its value.
func (m *benchNode) get(i uint64) error {
	e, err := m.Ledger().Get(dataset.AppendKey(nil, i), ledger.Selector{})
	if err != nil {
		return fmt.Errorf("key %d: %w", i, err)
	}
	return checkValue(i, e.Value)
}

// allCold fails unless every segment is only in the store.
func (m *benchNode) allCold() error {
	for _, g := range m.Ledger().Placements() {
		if !g.Cold {
			return fmt.Errorf("the segment of seqs %d to %d is unexpectedly local", g.FirstSeq, g.LastSeq)
		}
	}
	return nil
}
