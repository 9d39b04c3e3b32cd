//go:build alerts

package e2e

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
)

// drillOnDisk monitors a single node on a small disk, with its object store on another disk.
func drillOnDisk(t *testing.T) (*drill, *peer, *smallDisk) {
	disk := mountSmallDisk(t, "96m")
	c := newCluster(t, clusterOptions{nodes: 1, env: sharedDirStore(t)})
	c.nodes[0].dir = disk.outside("data")
	c.startAll()
	return newDrill(t, c), c.nodes[0], disk
}

func TestDrillDiskFull(t *testing.T) {
	t.Parallel()
	d, p, disk := drillOnDisk(t)
	disk.fill(t)
	d.respond("ScribeDiskFull", p, "disk is full", func() { disk.free(t) })
}

func TestDrillDiskFills(t *testing.T) {
	t.Parallel()
	d, p, _ := drillOnDisk(t)
	d.provoke = func() { p.put("k", string(noise(800<<10, time.Now().String()))) }
	d.respond("ScribeDiskFillingUp", p, "evicted", func() {
		if p.mustMetric("scribe_node_disk_free_bytes") < 2*p.mustMetric("scribe_node_disk_reserve_bytes") {
			t.Error("the forecast gave no warning before the disk was nearly full")
		}
	})
}

func TestDrillFlushes(t *testing.T) {
	t.Parallel()
	c := formCluster(t, clusterOptions{nodes: 1, env: smallFiles()})
	d, p := newDrill(t, c), c.nodes[0]
	// Replace the directory with a link to an unmounted volume.
	segments, volume := filepath.Join(p.dir, "segments"), filepath.Join(t.TempDir(), "volume")
	d.check(os.Remove(segments))
	d.check(os.Symlink(volume, segments))
	p.put("k", string(noise(300<<10, "fills a memtable")))
	d.respond("ScribeFlushesFailing", p, "segments cannot be written", func() { d.check(os.Mkdir(volume, 0o700)) })
}

func TestDrillCorruptionWithCopies(t *testing.T) {
	t.Parallel()
	c := formCluster(t, clusterOptions{env: append(noCompaction(), "SCRIBE_STORAGE_BLOCK_CACHE_BYTES=0")})
	p := c.leader()
	values := p.fill("one")
	d := newDrill(t, c)
	corruptInPlace(t, p.segmentFiles()[0], rand.New(rand.NewPCG(1, 1)))
	delete(values, "k007") // deleted by fill
	c.readThrough(p, values)
	d.respond("ScribeDamageRepaired", p, "0 findings", nil)
}

func TestDrillCorruptionWithoutCopies(t *testing.T) {
	t.Parallel()
	store := filepath.Join(t.TempDir(), "store")
	c := formCluster(t, clusterOptions{nodes: 1, env: append(noCompaction(), "SCRIBE_TIER_DIR="+store, "SCRIBE_TIER_SCRUB_INTERVAL=1s")})
	p := c.nodes[0]
	values := p.fill("one")
	p.publish()
	d := newDrill(t, c)
	d.check(os.Rename(store, store+".away"))
	corruptInPlace(t, p.segmentFiles()[0], rand.New(rand.NewPCG(1, 1)))
	d.respond("ScribeDamageNotRepaired", p, `"damaged"`, func() {
		d.check(os.RemoveAll(store)) // a mount would hide these files
		d.check(os.Rename(store+".away", store))
		d.monitor.await("the node has tried again", func() bool { return p.mustMetric("scribe_scrub_repairs_total", `what="file"`) > 0 })
	})
	p.checkValues(values)
}

func TestDrillStoreStalls(t *testing.T) {
	t.Parallel()
	store := s3test.Start(t)
	c := formCluster(t, clusterOptions{nodes: 1, env: s3Env(store, "SCRIBE_TIER_READ_TIMEOUT=1s")})
	p := c.nodes[0]
	values := p.fill("one")
	p.evict()
	d := newDrill(t, c)
	d.check(store.Stall())
	d.provoke = func() { _ = p.getJSON("/v1/kv/k001", nil) } // Prometheus observes the result
	d.respond("ScribeRequestsFailing", p, "cold_unavailable", func() { d.check(store.Resume()) })
	p.checkValues(values)
}

// TestDrillStoreUnavailable removes the store. Clients are unaffected, since all segments are
// local.
func TestDrillStoreUnavailable(t *testing.T) {
	t.Parallel()
	store := filepath.Join(t.TempDir(), "store")
	c := formCluster(t, clusterOptions{nodes: 1, env: append(sharedDirStore(t), "SCRIBE_TIER_DIR="+store, "SCRIBE_TIER_POLICY_MIN_AGE=0")})
	d, p := newDrill(t, c), c.nodes[0]
	d.check(os.Rename(store, store+".away"))
	p.fill("one")
	d.respond("ScribeStoreFailing", p, "no such bucket", func() { d.check(os.Rename(store+".away", store)) })
}
