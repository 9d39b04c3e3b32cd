package node_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/segfile"
)

// TestLogReclaimsSpaceBeforeRejecting checks that no write is rejected for lack of space while the
// log has spare files, or flushed files that it retains for lagging members.
func TestLogReclaimsSpaceBeforeRejecting(t *testing.T) {
	const reserve, file = 8 << 20, 1 << 20
	for name, size := range map[string]int{"spare files": 1, "files retained for a lagging member": 3} {
		t.Run(name, func(t *testing.T) {
			var log loggedLines
			c := nodetest.NewCluster(t, size, func(o *node.Options) {
				o.Logger = slog.New(slog.NewTextHandler(&log, nil))
				o.WAL.FileBytes, o.DiskReserveBytes = file, reserve
				o.Ledger.SealBytes, o.Ledger.Compression = 4*file, segfile.NoCompression
				o.KeepLogBytes, o.KeepLogAge = 64<<20, time.Hour
			})
			lead := c.Leader()
			if size > 1 {
				c.Kill(c.Follower().ID())
			}
			for i := range 12 * file / (64 << 10) {
				c.MustWrite(lead, fmt.Sprintf("key-%03d", i), strings.Repeat("x", 64<<10))
			}
			c.Tick(20)
			if lead != c.Leader() {
				t.Fatal("the leader changed")
			}
			m := c.Member(lead.ID())
			kept := lead.Log().DiskBytes()
			if kept < 4*file {
				t.Fatalf("the log has %d bytes", kept)
			}
			m.FS.SetLimit(m.FS.Used() + reserve + lead.Ledger().UnflushedBytes() - file/2)
			c.Tick(20)
			if _, err := c.Write(lead, "more", "x"); err != nil {
				t.Fatalf("write with half a log file too little free; the log has %d bytes and had %d: %v", lead.Log().DiskBytes(), kept, err)
			}
			if log.count("low on disk space") > 0 {
				t.Error("the disk was temporarily reported as low")
			}
			if !lead.Log().Prepared() {
				t.Error("the next log file was released too")
			}
		})
	}
}

// TestLargeValueUsesSpaceOfSpares checks that spare files are released to make space for a value
// that needs its own log file.
func TestLargeValueUsesSpaceOfSpares(t *testing.T) {
	const file = 1 << 20
	c := nodetest.NewCluster(t, 1, func(o *node.Options) {
		o.WAL.FileBytes, o.DiskReserveBytes = file, 1
		o.Ledger.SealBytes, o.Ledger.Compression = 4*file, segfile.NoCompression
	})
	n, m := c.Leader(), c.Member(1)
	for i := range 12 * file / (64 << 10) {
		c.MustWrite(n, fmt.Sprintf("key-%03d", i), strings.Repeat("x", 64<<10))
	}
	c.Tick(20)
	if n.Log().Spares() < 4 {
		t.Fatalf("%d spare files", n.Log().Spares())
	}
	m.FS.SetLimit(m.FS.Used() + node.MinFreeBytes + n.Ledger().UnflushedBytes() + file)
	if _, err := c.Write(n, "large", strings.Repeat("x", 2*file+file/2)); err != nil {
		t.Fatal(err)
	}
}
