package ledger

import (
	"crypto/sha256"
	"fmt"
	"testing"

	"github.com/scribe-ledger/scribe/vfs"
)

func TestBytesToEvictAll(t *testing.T) {
	for name, c := range map[string]struct {
		costs []evictionCost
		want  uint64
	}{
		"no segment":                      {nil, 0},
		"equal segments":                  {[]evictionCost{{10, 20}, {10, 20}, {10, 20}}, 10},
		"small segments make enough room": {[]evictionCost{{40, 80}, {10, 20}, {10, 20}}, 10},
		"they make too little":            {[]evictionCost{{100, 200}, {10, 20}}, 80},
	} {
		if got := bytesToEvictAll(c.costs); got != c.want {
			t.Errorf("%s: %d bytes, want %d", name, got, c.want)
		}
	}
}

// newRigBeforeFlush returns a member with an uploaded segment and a sealed memtable. Its disk has space
// for the eviction of that segment, and for spare more bytes.
func newRigBeforeFlush(t *testing.T, spare int64) *replayRig {
	r := newReplayRig(t)
	sealEntries := func(prefix string, entries int) {
		cmd := new(Command)
		for i := range entries {
			cmd.Ops = append(cmd.Ops, op(fmt.Sprint(prefix, i)))
			cmd.Ops[i].Value = fmt.Appendf(nil, "%x", sha256.Sum256(cmd.Ops[i].Key))
		}
		r.commit(r.prepare(cmd), SealNow())
	}
	sealEntries("old/", 4000)
	r.install()
	r.upload()
	sealEntries("new/", 200)
	old := r.member.l.Placements()[0]
	r.member.mem.SetLimit(r.member.mem.Used() + int64(old.Bytes-old.DataBytes) + spare)
	return r
}

// A follower keeps appending to the log files that it has, so only the flusher can protect the reserve.
func TestFlushLeavesSpaceForAnEviction(t *testing.T) {
	r := newRigBeforeFlush(t, 12<<10)
	if err := flushAll(r.member.l); !vfs.IsNoSpace(err) {
		t.Errorf("the flush gives %v", err)
	}
	evictAll(t, r.member.l)
	r.install()
}

// A disk that rejects writes needs the flush, because only that lets its log files go.
func TestFlushUsesTheReserveIfAnEvictionStillFits(t *testing.T) {
	r := newRigBeforeFlush(t, 128<<10)
	if usage, err := r.member.l.DiskUsage(); err != nil || usage.CompactionBytes > 0 {
		t.Fatalf("the disk is not short of space: %+v, %v", usage, err)
	}
	if err := flushAll(r.member.l); err != nil {
		t.Errorf("the flush gives %v", err)
	}
}
