package node

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/segfile"
)

// TestLogReclaimsSpaceBeforeRejecting checks that no write is rejected for lack of space while the
// log has spare files, or flushed files that it retains for lagging members.
func TestLogReclaimsSpaceBeforeRejecting(t *testing.T) {
	const reserve, file = 8 << 20, 1 << 20
	for name, size := range map[string]int{"spare files": 1, "files retained for a lagging member": 3} {
		t.Run(name, func(t *testing.T) {
			var log loggedLines
			c := newCluster(t, size, func(o *Options) {
				o.Logger = slog.New(slog.NewTextHandler(&log, nil))
				o.WAL.FileBytes, o.DiskReserveBytes = file, reserve
				o.Ledger.SealBytes, o.Ledger.Compression = 4*file, segfile.NoCompression
				o.KeepLogBytes, o.KeepLogAge = 64<<20, time.Hour
			})
			lead := c.leader()
			if size > 1 {
				c.kill(c.follower().opts.NodeID)
			}
			for i := range 12 * file / (64 << 10) {
				c.mustWrite(lead, fmt.Sprintf("key-%03d", i), strings.Repeat("x", 64<<10))
			}
			c.tick(20)
			if lead != c.leader() {
				t.Fatal("the leader changed")
			}
			m := c.member(lead.opts.NodeID)
			kept := lead.log.DiskBytes()
			if kept < 4*file {
				t.Fatalf("the log has %d bytes", kept)
			}
			m.fsys.SetLimit(m.fsys.Used() + reserve + lead.Ledger().UnflushedBytes() - file/2)
			c.tick(20)
			if _, err := c.write(lead, "more", "x"); err != nil {
				t.Fatalf("write with half a log file too little free; the log has %d bytes and had %d: %v", lead.log.DiskBytes(), kept, err)
			}
			if log.count("low on disk space") > 0 {
				t.Error("the disk was temporarily reported as low")
			}
			if !lead.log.Prepared() {
				t.Error("the next log file was released too")
			}
		})
	}
}

// TestLargeValueUsesSpaceOfSpares checks that spare files are released to make space for a value
// that needs its own log file.
func TestLargeValueUsesSpaceOfSpares(t *testing.T) {
	const file = 1 << 20
	c := newCluster(t, 1, func(o *Options) {
		o.WAL.FileBytes, o.DiskReserveBytes = file, 1
		o.Ledger.SealBytes, o.Ledger.Compression = 4*file, segfile.NoCompression
	})
	n, m := c.leader(), c.member(1)
	for i := range 12 * file / (64 << 10) {
		c.mustWrite(n, fmt.Sprintf("key-%03d", i), strings.Repeat("x", 64<<10))
	}
	c.tick(20)
	if n.log.Spares() < 4 {
		t.Fatalf("%d spare files", n.log.Spares())
	}
	m.fsys.SetLimit(m.fsys.Used() + minFreeBytes + n.Ledger().UnflushedBytes() + file)
	if _, err := c.write(n, "large", strings.Repeat("x", 2*file+file/2)); err != nil {
		t.Fatal(err)
	}
}
