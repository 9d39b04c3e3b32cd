package nodetest

import (
	"fmt"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap/bootstraptest"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// MemberOptions returns production's default options for node id in the directory "data" of fsys,
// with sizes so small that a few writes fill a log file and seal a segment.
func MemberOptions(fsys vfs.FS, id uint64) node.Options {
	c := config.Default()
	c.Node.ID, c.Node.DataDir = id, "data"
	c.Storage.WALFileBytes = 64 << 10
	c.Storage.SealBytes = 16 << 10
	c.Storage.BlockCacheBytes = 1 << 20
	o := wiring.NodeOptions(fsys, c)
	o.Ledger.RecentAge = 0 // Otherwise no meta tail could be thinned within a test.
	o.RaftAddr, o.HTTPAddr = RaftAddr(id), HTTPAddr(id)
	return o
}

// tierOptions returns production's default options for a shared store, with frequent rounds and
// without the policies that a test enables when it needs them.
func tierOptions(store objstore.Store, ranges *objstore.Ranges) *tier.Options {
	c := config.Default()
	c.Tier.Backend = "s3" // The default folder would be private to one member.
	c.Tier.Policy.Interval = time.Second
	c.Tier.Policy.MinAge = 0
	c.Tier.Policy.Watermark = false
	c.Tier.Policy.FetchReads = 0 // Reading an evicted segment must not bring its file back.
	return wiring.TierOptions(c, store, ranges)
}

// RaftAddr returns the address at which other members reach node id. Nothing listens there.
func RaftAddr(id uint64) string { return fmt.Sprintf("node-%d:9001", id) }

// HTTPAddr returns the address at which clients reach node id. Nothing listens there.
func HTTPAddr(id uint64) string { return fmt.Sprintf("node-%d:8001", id) }

// WriteAgreement records on fsys that the initial members in opts have agreed on their cluster.
func WriteAgreement(t testing.TB, fsys vfs.FS, opts node.Options) {
	t.Helper()
	bootstraptest.WriteAgreement(t, fsys, opts.Dir, opts.DataDir().Plan(), opts.Seed, opts.NodeID)
}

// TrimEarly retains as little of the log as possible, and uses many small log files.
func TrimEarly(o *node.Options) {
	o.KeepLogBytes = -1
	o.WAL.FileBytes = 16 << 10
	o.Ledger.BlockCacheBytes = 1
	o.Ledger.CheckEvery = 64
}

// WithoutCompaction is like TrimEarly, but also disables compaction so that there are several
// segments.
func WithoutCompaction(o *node.Options) {
	TrimEarly(o)
	o.Ledger.CompactFanIn = -1
}
