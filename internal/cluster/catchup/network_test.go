package catchup

import (
	"bytes"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/vfs"
)

// A copyNet is a simulated network of members, each with a ledger, a fetcher and a server but no
// node. The clock advances when all are idle.
type copyNet struct {
	t       *testing.T
	now     time.Time
	members []*copyMember
	queue   []bulkPacket
	// intercept, if set, returns the frames to deliver in place of a given frame.
	intercept func(p bulkPacket) []bulkPacket
	bytes     int // data bytes delivered
}

type bulkPacket struct {
	from, to uint64
	payload  []byte
}

func newCopyNet(t *testing.T, members int) *copyNet {
	c := &copyNet{t: t, now: time.Unix(1000, 0)}
	for id := range uint64(members) {
		m := &copyMember{net: c, id: id + 1, mem: vfs.NewMem()}
		m.open()
		c.members = append(c.members, m)
	}
	return c
}

// step delivers one frame and runs one step on each member. If all are idle, it advances the clock
// and returns false.
func (c *copyNet) step() bool {
	worked := false
	if len(c.queue) > 0 {
		p := c.queue[0]
		c.queue = c.queue[1:]
		out := []bulkPacket{p}
		if c.intercept != nil {
			out = c.intercept(p)
		}
		for _, p := range out {
			if f, err := parseBulk(p.payload); err == nil {
				c.bytes += len(f.data)
			}
			c.members[p.to-1].s.Receive(p.from, bytes.Clone(p.payload))
		}
		worked = true
	}
	for _, m := range c.members {
		worked = m.s.FetchStep() || worked
		worked = m.s.server.step() || worked
	}
	if !worked {
		c.now = c.now.Add(100 * time.Millisecond)
	}
	return worked
}

// run calls step until done returns true.
func (c *copyNet) run(done func() bool) {
	c.t.Helper()
	for range 200_000 {
		if done() {
			return
		}
		c.step()
	}
	c.t.Fatal("the fetch does not finish: " + c.members[0].s.Progress())
}

// fetch waits until a member has staged a snapshot, and installs it.
func (c *copyNet) fetch(m *copyMember) {
	c.t.Helper()
	c.run(func() bool { return m.stagedCount > 0 })
	c.install(m)
}

func (c *copyNet) install(m *copyMember) {
	c.t.Helper()
	snap, ok := m.s.Staged()
	if !ok {
		c.t.Fatal("no snapshot is staged")
	}
	if _, again := m.s.Staged(); again {
		c.t.Fatal("a snapshot is staged twice")
	}
	m.s.Claim()
	if err := m.s.Install(snap); err != nil {
		c.t.Fatal(err)
	}
	if m.l.AppliedIndex() != snap.Index {
		c.t.Fatalf("applied %d after a snapshot at %d", m.l.AppliedIndex(), snap.Index)
	}
	m.stagedCount = 0
	c.step()
}

// checkSame checks that two members have the same manifest and the same entries.
func (c *copyNet) checkSame(a, b *copyMember) {
	c.t.Helper()
	x, _, err := a.l.Snapshot()
	if err != nil {
		c.t.Fatal(err)
	}
	y, _, err := b.l.Snapshot()
	if err != nil || !bytes.Equal(x, y) {
		c.t.Fatalf("the manifests differ, %v", err)
	}
	if n, root := a.l.Root(); n > 0 {
		if r, err := b.l.RootAt(n); err != nil || r != root {
			c.t.Fatalf("root of %d entries is %v, not %v: %v", n, r, root, err)
		}
	}
	it, err := a.l.Entries(ledger.EntriesOptions{})
	if err != nil {
		c.t.Fatal(err)
	}
	for it.Next() {
	}
	if err := it.Close(); err != nil {
		c.t.Fatal(err)
	}
}
