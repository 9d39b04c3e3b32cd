package node

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/segfile"
)

// TestLogGivesBackBeforeRefusals: while log files are there that nobody needs, spare ones or those of entries in segments, which
// are kept for members that lag, no write is refused for want of the space that they take.
func TestLogGivesBackBeforeRefusals(t *testing.T) {
	const reserve, file = 8 << 20, 1 << 20
	for name, size := range map[string]int{"spare files": 1, "files for a member that lags": 3} {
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
				t.Fatal("another node leads")
			}
			m := c.member(lead.opts.NodeID)
			kept := lead.log.DiskBytes()
			if kept < 4*file {
				t.Fatalf("the log has %d bytes", kept)
			}
			m.fsys.SetLimit(m.fsys.Used() + reserve + lead.Ledger().UnflushedBytes() - file/2)
			c.tick(20)
			if _, err := c.write(lead, "more", "x"); err != nil {
				t.Fatalf("half a log file is missing, the log has %d bytes, it had %d: %v", lead.log.DiskBytes(), kept, err)
			}
			if log.count("short of disk space") > 0 {
				t.Error("writes were refused for a while")
			}
			if !lead.log.Prepared() {
				t.Error("the next log file went, too")
			}
		})
	}
}

// TestLargeValueTakesTheSpaceOfSpares: it needs a log file of its own, for which there is room where spare ones are.
func TestLargeValueTakesTheSpaceOfSpares(t *testing.T) {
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
