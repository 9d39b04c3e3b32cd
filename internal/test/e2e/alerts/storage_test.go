//go:build alerts

package alerts

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// drillOnDisk monitors a single node on a small disk, with its object store on another disk.
func drillOnDisk(t *testing.T, env ...string) (*drill, *e2e.Peer, *e2e.SmallDisk) {
	disk := e2e.MountSmallDisk(t, "96m")
	c := e2e.NewCluster(t, e2e.ClusterOptions{Nodes: 1, Env: append(e2e.SharedDirStore(t), env...)})
	c.Nodes[0].Dir = disk.Outside("data")
	c.StartAll()
	return newDrill(t, c), c.Nodes[0], disk
}

func TestDrillDiskFull(t *testing.T) {
	t.Parallel()
	d, p, disk := drillOnDisk(t)
	disk.Fill(t)
	d.respond("ScribeDiskFull", p, "disk is full", func() { disk.Free(t) })
}

func TestDrillDiskFills(t *testing.T) {
	t.Parallel()
	d, p, _ := drillOnDisk(t, "SCRIBE_TIER_POLICY_WATERMARK=false")
	d.provoke = func() { p.Put("k", string(e2e.Noise(800<<10, time.Now().String()))) }
	d.respond("ScribeDiskFillingUp", p, "evicted", func() {
		if p.MustMetric("scribe_node_disk_free_bytes") < 2*p.MustMetric("scribe_node_disk_reserve_bytes") {
			t.Error("the forecast gave no warning before the disk was nearly full")
		}
	})
}

// TestDrillDiskAtWatermark writes more than the disk holds. Free space falls steadily until eviction
// starts, which must raise no alert.
func TestDrillDiskAtWatermark(t *testing.T) {
	t.Parallel()
	const watermarkBytes = (256 << 20) / 5.0
	disk := e2e.MountSmallDisk(t, "256m")
	c := e2e.NewCluster(t, e2e.ClusterOptions{Nodes: 1, Env: append(e2e.SharedDirStore(t), "SCRIBE_STORAGE_KEEP_LOG_BYTES=0")})
	p := c.Nodes[0]
	p.Dir = disk.Outside("data")
	c.StartAll()
	d := newDrill(t, c)
	tick := time.Tick(100 * time.Millisecond)
	for range 600 {
		// On a busy machine, eviction can fall behind this rate, and the alert would then be right.
		d.monitor.await("eviction keeps up", func() bool {
			free, freeErr := p.Metric("scribe_node_disk_free_bytes")
			reserve, reserveErr := p.Metric("scribe_node_disk_reserve_bytes")

			isScraped := freeErr == nil && reserveErr == nil // A scrape can time out on that machine too.
			return isScraped && free-reserve > 0.9*watermarkBytes
		})
		key := (<-tick).Format("150405.000")
		p.Put(key, string(e2e.Noise(512<<10, key)))
	}
	fired := d.monitor.alertsEverIn("firing", "drill")
	if fired["ScribeDiskFillingUp"] != nil || fired["ScribeDiskFull"] != nil {
		t.Errorf("alerts fired for a disk at its watermark: %v", fired)
	}
}

func TestDrillFlushes(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{Nodes: 1, Env: e2e.SmallFiles()})
	d, p := newDrill(t, c), c.Nodes[0]
	// Replace the directory with a link to an unmounted volume.
	segments, volume := filepath.Join(p.Dir, "segments"), filepath.Join(t.TempDir(), "volume")
	d.check(os.Remove(segments))
	d.check(os.Symlink(volume, segments))
	p.Put("k", string(e2e.Noise(300<<10, "fills a memtable")))
	d.respond("ScribeFlushesFailing", p, "segments cannot be written", func() { d.check(os.Mkdir(volume, 0o700)) })
}

func TestDrillCorruptionWithCopies(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: append(e2e.NoCompaction(), "SCRIBE_STORAGE_BLOCK_CACHE_BYTES=0")})
	p := c.Leader()
	values := p.Fill("one")
	d := newDrill(t, c)
	e2e.CorruptInPlace(t, p.SegmentFiles()[0], rand.New(rand.NewPCG(1, 1)))
	delete(values, "k007") // deleted by fill
	c.ReadThrough(p, values)
	d.respond("ScribeDamageRepaired", p, "0 findings", nil)
}

func TestDrillCorruptionWithoutCopies(t *testing.T) {
	t.Parallel()
	store := filepath.Join(t.TempDir(), "store")
	c := e2e.FormCluster(t, e2e.ClusterOptions{Nodes: 1, Env: append(e2e.NoCompaction(), "SCRIBE_TIER_DIR="+store, "SCRIBE_TIER_SCRUB_INTERVAL=1s")})
	p := c.Nodes[0]
	values := p.Fill("one")
	p.Publish()
	d := newDrill(t, c)
	d.check(os.Rename(store, store+".away"))
	e2e.CorruptInPlace(t, p.SegmentFiles()[0], rand.New(rand.NewPCG(1, 1)))
	d.respond("ScribeDamageNotRepaired", p, `"damaged"`, func() {
		d.check(os.RemoveAll(store)) // a mount would hide these files
		d.check(os.Rename(store+".away", store))
		d.monitor.await("the node has tried again", func() bool { return p.MustMetric("scribe_scrub_repairs_total", `what="file"`) > 0 })
	})
	p.CheckValues(values)
}

func TestDrillStoreStalls(t *testing.T) {
	t.Parallel()
	store := s3test.Start(t)
	c := e2e.FormCluster(t, e2e.ClusterOptions{Nodes: 1, Env: e2e.S3Env(store, "SCRIBE_TIER_READ_TIMEOUT=1s")})
	p := c.Nodes[0]
	values := p.Fill("one")
	p.Evict()
	d := newDrill(t, c)
	d.check(store.Stall())
	d.provoke = func() { _ = p.GetJSON("/v1/kv/k001", nil) } // Prometheus observes the result
	d.respond("ScribeRequestsFailing", p, "cold_unavailable", func() { d.check(store.Resume()) })
	p.CheckValues(values)
}

// TestDrillStoreUnavailable removes the store. Clients are unaffected, since all segments are
// local.
func TestDrillStoreUnavailable(t *testing.T) {
	t.Parallel()
	store := filepath.Join(t.TempDir(), "store")
	c := e2e.FormCluster(t, e2e.ClusterOptions{Nodes: 1, Env: append(e2e.SharedDirStore(t), "SCRIBE_TIER_DIR="+store, "SCRIBE_TIER_POLICY_MIN_AGE=0")})
	d, p := newDrill(t, c), c.Nodes[0]
	d.check(os.Rename(store, store+".away"))
	p.Fill("one")
	d.respond("ScribeStoreFailing", p, "no such bucket", func() { d.check(os.Rename(store+".away", store)) })
}

func TestDrillKeyStoreUnavailable(t *testing.T) {
	t.Parallel()
	keys := filepath.Join(t.TempDir(), "keys")
	c := e2e.FormCluster(t, e2e.ClusterOptions{Nodes: 1, Env: append(e2e.SharedDirStore(t), "SCRIBE_ERASURE_DIR="+keys, e2e.NewMasterKeyFile(t).Env())})
	p := c.Nodes[0]
	p.CLI(0, "put", "users/1", "Ann", "--subject", "customer-1")
	d := newDrill(t, c)
	d.check(os.Rename(keys, keys+".away"))
	d.provoke = func() { p.Do("PUT", "/v1/erasable/users/2", []byte("Bo"), "X-Scribe-Subject", "customer-2") }
	d.respond("ScribeStoreUnavailable", p, "key_store_unavailable", func() { d.check(os.Rename(keys+".away", keys)) })
}

func TestDrillArchiveOverdue(t *testing.T) {
	t.Parallel()
	store := filepath.Join(t.TempDir(), "store")
	c := e2e.FormCluster(t, e2e.ClusterOptions{Nodes: 1, Env: append(e2e.SharedDirStore(t), "SCRIBE_TIER_DIR="+store, "SCRIBE_TIER_POLICY_MIN_AGE=5s")})
	d, p := newDrill(t, c), c.Nodes[0]
	d.check(os.Rename(store, store+".away"))
	p.Fill("one")
	d.respond("ScribeArchiveOverdue", p, "archive_lag_seconds", func() { d.check(os.Rename(store+".away", store)) })
}

func TestDrillBackupOverdue(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: e2e.SmallFiles()})
	d, p, dest := newDrill(t, c), c.Leader(), filepath.Join(t.TempDir(), "backup")
	p.Put("k", "v")
	p.CLI(0, "backup", dest)
	d.shell.Env = append(d.shell.Env, "DEST="+dest)
	d.respond("ScribeBackupOverdue", p, "copied", nil)
}

func TestDrillExpiryOverdue(t *testing.T) {
	t.Parallel()
	clock := e2e.BuildWithClock(t)
	c := e2e.NewCluster(t, e2e.ClusterOptions{Nodes: 1, Env: append(e2e.SmallFiles(), e2e.NewMasterKeyFile(t).Env())})
	p := c.Nodes[0]
	p.BinDir = clock.BinDir
	c.StartAll()
	d := newDrill(t, c)
	d.protect()
	d.mustRun("scribe tenant create acme")
	d.mustRun("scribe put acme/events/1 login --subject ann")
	d.mustRun("scribe tenant retention acme --months 1 --yes")
	clock.SetOffset(40 * 24 * time.Hour)
	d.respond("ScribeExpiryOverdue", p, "acme", nil)
}
