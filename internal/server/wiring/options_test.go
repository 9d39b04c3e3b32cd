package wiring

import (
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/sstable"
)

func TestElectionTicks(t *testing.T) {
	const ms = time.Millisecond
	for _, tc := range []struct {
		c           config.Raft
		least, most int
	}{
		{config.Default().Raft, 5, 10},
		{config.Raft{Heartbeat: 100 * ms, ElectionMin: 500 * ms, ElectionMax: 2000 * ms}, 5, 20},
		{config.Raft{Heartbeat: 100 * ms, ElectionMin: 450 * ms, ElectionMax: 460 * ms}, 5, 7},
		{config.Raft{Heartbeat: 30 * ms, ElectionMin: 100 * ms, ElectionMax: 200 * ms}, 4, 7},
	} {
		if least, most := electionTicks(tc.c); least != tc.least || most != tc.most {
			t.Errorf("%+v: %d to %d ticks, want %d to %d", tc.c, least, most, tc.least, tc.most)
		}
	}
}

// A configured 0 becomes a negative option, because a zero option selects the default.
func TestZeroDisablesInsteadOfDefault(t *testing.T) {
	c := config.Default()
	c.Storage.KeepLogBytes, c.Storage.KeepLogAge, c.Storage.SealAge, c.Raft.SnapshotBytesPerSecond = 0, 0, 0, 0
	c.Tier.ScrubBytesPerSecond = 0
	o := NodeOptions(nil, c)
	if o.KeepLogBytes >= 0 || o.KeepLogAge >= 0 || o.Ledger.SealAge >= 0 || o.SnapshotBytesPerSecond >= 0 ||
		o.ScrubBytesPerSecond >= 0 {
		t.Errorf("%+v", o)
	}
}

func TestSegmentIndexBudgetFollowsMemory(t *testing.T) {
	for memory, want := range map[int64]int64{0: 256 << 20, 256 << 20: 32 << 20, 2 << 30: 256 << 20, 64 << 30: 8 << 30} {
		c := config.Default()
		c.Memory.Bytes = memory
		if got := NodeOptions(nil, c).Ledger.TotalResidentBytes; got != want {
			t.Errorf("with %d bytes of memory, the budget is %d, want %d", memory, got, want)
		}
	}
}

func TestScrubInterval(t *testing.T) {
	c, err := config.Load(nil, []string{"SCRIBE_TIER_SCRUB_INTERVAL=36h"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if o := NodeOptions(nil, c); o.ScrubInterval != 36*time.Hour {
		t.Errorf("%v", o.ScrubInterval)
	}
}

// TestBlockBytes checks that the configuration and the segment writer agree on the limit.
func TestBlockBytes(t *testing.T) {
	for text, want := range map[string]int{"": sstable.DefaultBlockBytes, "1KiB": 1 << 10, "64KiB": sstable.MaxBlockBytes} {
		var env []string
		if text != "" {
			env = []string{"SCRIBE_STORAGE_BLOCK_BYTES=" + text}
		}
		c, err := config.Load(nil, env, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := NodeOptions(nil, c).Ledger.BlockBytes; got != want {
			t.Errorf("block_bytes %q gives blocks of %d, want %d", text, got, want)
		}
	}
	if _, err := config.Load(nil, []string{"SCRIBE_STORAGE_BLOCK_BYTES=65KiB"}, nil); err == nil ||
		!strings.Contains(err.Error(), "from 1KiB to 64KiB") {
		t.Errorf("value above the limit: %v", err)
	}
}
