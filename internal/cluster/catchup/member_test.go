package catchup

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"path"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	copyCluster = "000000000000000000000000000000c1"
	testChunk   = 256
)

type copyMember struct {
	net *copyNet
	id  uint64
	mem *vfs.Mem
	l   *ledger.Ledger
	s   *Copier
	log [][]byte

	hook        vfs.Hook    // disk hook, effective from the next start
	cold        ledger.Cold // likewise
	rebuild     bool
	rate        int64
	stagedCount int // number of completed snapshots
	failed      error
}

func (m *copyMember) open() {
	t := m.net.t
	t.Helper()
	now := func() time.Time { return m.net.now }
	var err error
	m.l, err = ledger.Open(ledger.Options{FS: vfs.NewInject(m.mem, m.hook), Dir: "data", ClusterID: copyCluster, SealAge: -1, Manual: true,
		BlockBytes: 300, BlockCacheBytes: 1, Now: now, Rebuild: m.rebuild, Cold: m.cold, OnCorruptFile: func(err error) {
			if m.s != nil {
				var corrupt *vfs.CorruptError
				if errors.As(err, &corrupt) {
					m.s.Repair(strings.TrimSuffix(path.Base(corrupt.File), ".seg"), corrupt.Error())
				}
			}
		}})
	if err != nil {
		t.Fatal(err)
	}
	m.s = New(Options{
		Ledger: m.l,
		Send: func(to uint64, payload []byte) bool {
			m.net.queue = append(m.net.queue, bulkPacket{m.id, to, payload})
			return true
		},
		Now:            now,
		Logger:         slog.New(slog.DiscardHandler),
		MinIndex:       func() uint64 { return m.l.AppliedIndex() + 1 },
		Peers:          func() []uint64 { return m.others() },
		Irreparable:    func(err error) { m.failed = err },
		Staged:         func() { m.stagedCount++ },
		ChunkBytes:     testChunk,
		BytesPerSecond: m.rate, FirstRequest: m.id * 1000,
	})
}

func (m *copyMember) others() (ids []uint64) {
	for _, o := range m.net.members {
		if o != m {
			ids = append(ids, o.id)
		}
	}
	return ids
}

// corruptFile corrupts a member's segment file.
func (m *copyMember) corruptFile(segment string) {
	m.net.t.Helper()
	f, err := m.mem.OpenRW("data/segments/" + segment + ".seg")
	if err != nil {
		m.net.t.Fatal(err)
	}
	if _, err := f.WriteAt([]byte{0xee, 0xee, 0xee}, 100); err != nil {
		m.net.t.Fatal(err)
	}
}

// restart restarts a member after a simulated power loss.
func (m *copyMember) restart(o vfs.CrashOptions) {
	m.mem = m.mem.CrashClone(o)
	m.open()
}

// fetchFrom makes a member fetch another's state.
func (m *copyMember) fetchFrom(from *copyMember) {
	index, _, _ := from.l.SealPoint()
	m.s.SetGoal(Goal{From: from.id, Index: index, Peers: m.others()})
}

// apply appends a command to the log and applies it on the given members.
func (c *copyNet) apply(data []byte, at ...*copyMember) {
	c.t.Helper()
	for _, m := range at {
		data := bytes.Clone(data)
		command.StampTime(data, int64(len(m.log)+1))
		m.log = append(m.log, data)
		if _, err := m.l.Apply(uint64(len(m.log)), 1, data); err != nil {
			c.t.Fatal(err)
		}
	}
}

// segment creates a segment of about the given size on the given members.
func (c *copyNet) segment(size int, at ...*copyMember) {
	c.t.Helper()
	r := rand.New(rand.NewPCG(uint64(len(at[0].log)), 0))
	for i := range 10 {
		value := make([]byte, size/10)
		for j := range value {
			value[j] = byte(r.Uint32())
		}
		data, err := command.EncodeWrite(&ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut,
			Key: fmt.Appendf(nil, "k/%d", i), Value: value}}})
		if err != nil {
			c.t.Fatal(err)
		}
		c.apply(data, at...)
	}
	members, err := raft.NewMembership(raft.Member{ID: 1, Role: raft.Voter})
	if err != nil {
		c.t.Fatal(err)
	}
	for _, m := range at {
		m.l.SetMembers(raft.AppendMembership(nil, members))
	}
	c.apply(ledger.SealNow(), at...)
	c.flush(at...)
	for _, d := range at[0].l.BuiltRoots() {
		c.apply(ledger.RecordCommand(d).Data, at...)
	}
	c.flush(at...)
}

// flush runs the flusher to completion on the given members.
func (c *copyNet) flush(at ...*copyMember) {
	c.t.Helper()
	c.stepAll((*ledger.Ledger).FlushStep, at)
}

// compact runs the compactor to completion on the given members.
func (c *copyNet) compact(at ...*copyMember) {
	c.t.Helper()
	c.stepAll((*ledger.Ledger).CompactStep, at)
}

func (c *copyNet) stepAll(step func(*ledger.Ledger) (bool, error), at []*copyMember) {
	c.t.Helper()
	for _, m := range at {
		for worked := true; worked; {
			var err error
			if worked, err = step(m.l); err != nil {
				c.t.Fatal(err)
			}
		}
	}
}

func segmentBytes(l *ledger.Ledger, from int) (sum int) {
	for _, s := range l.Manifest().Segments[from:] {
		sum += int(s.Bytes)
	}
	return sum
}
