package ledger

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/vfs"
)

// A cluster is a log that can be applied to several ledgers.
type cluster struct {
	t   testing.TB
	log [][]byte
}

// add appends a command to the log.
func (c *cluster) add(data []byte) {
	data = bytes.Clone(data)
	command.StampTime(data, int64(len(c.log)+1))
	c.log = append(c.log, data)
}

// feed applies the log entries that a ledger has not yet applied.
func (c *cluster) feed(l *Ledger) {
	c.t.Helper()
	for i := l.AppliedIndex(); i < uint64(len(c.log)); i++ {
		mustApply(c.t, l, i+1, bytes.Clone(c.log[i]))
	}
}

// write adds puts of new values to a few keys, some of them idempotent.
func (c *cluster) write(count, size int) {
	for range count {
		n := uint64(len(c.log))
		cmd := &Command{Principal: "app", Ops: []WriteOp{{Op: 1, Key: fmt.Appendf(nil, "k/%d", n%7), Value: valueOf(n, size)}}}
		if n%3 == 0 {
			cmd.IdempotencyKey = fmt.Sprintf("id-%d", n)
		}
		c.add(mustEncode(c.t, cmd))
	}
}

// seal seals the written entries and records the segment as the leader built it.
func (c *cluster) seal(leader *Ledger) {
	c.t.Helper()
	c.add(SealNow())
	c.feed(leader)
	c.flush(leader)
	for _, d := range leader.BuiltRoots() {
		c.add(RecordCommand(d).Data)
	}
	c.feed(leader)
	c.flush(leader)
}

func (c *cluster) flush(l *Ledger) {
	c.t.Helper()
	if err := flushAll(l); err != nil {
		c.t.Fatal(err)
	}
}

// newPair returns a leader with segments and a few unflushed entries, and a follower that has only
// the first segments.
func newPair(t testing.TB, segments, seen int, opts func(*Options)) (c *cluster, leader, follower *replica) {
	c = &cluster{t: t}
	leader, follower = newReplica(t, opts), newReplica(t, opts)
	for i := range segments {
		c.write(12, 150)
		c.seal(leader.l)
		if i < seen {
			c.feed(follower.l)
			c.flush(follower.l)
		}
	}
	c.write(3, 150)
	c.feed(leader.l)
	return c, leader, follower
}

// stage starts staging the sender's snapshot.
func stage(t testing.TB, giver, taker *Ledger, opts StageOptions) *Staging {
	t.Helper()
	encoded, _, err := giver.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	s, err := taker.Stage(encoded, opts)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func examine(t testing.TB, s *Staging) []SegmentPart {
	t.Helper()
	for done := false; !done; {
		var err error
		if done, err = s.Examine(); err != nil {
			t.Fatal(err)
		}
	}
	return s.Missing()
}

// copyPart copies the rest of a part in chunks and returns the number of bytes copied.
func copyPart(t testing.TB, giver *Ledger, s *Staging, part SegmentPart, piece int) (copied int) {
	t.Helper()
	f, err := giver.OpenSegment(part)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for at := s.Offset(part); at < part.Bytes; at = s.Offset(part) {
		b := make([]byte, min(uint64(piece), part.Bytes-at))
		if _, err := f.ReadAt(b, int64(at)); err != nil && !errors.Is(err, io.EOF) {
			t.Fatal(err)
		}
		if err := s.Append(part, b); err != nil {
			t.Fatal(err)
		}
		copied += len(b)
	}
	return copied
}

func copyAll(t testing.TB, giver *Ledger, s *Staging) {
	t.Helper()
	for _, part := range examine(t, s) {
		copyPart(t, giver, s, part, 64)
		if err := s.Finish(part); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Prepare(); err != nil {
		t.Fatal(err)
	}
}

// sameState checks that two ledgers that applied the same log are equal.
func sameState(t testing.TB, a, b *Ledger) {
	t.Helper()
	size, root := a.Root()
	if s, r := b.Root(); s != size || r != root {
		t.Fatalf("one ledger has %d entries with root %v, the other %d with %v", size, root, s, r)
	}
	if x, y := a.peekView().state.Encode(), b.peekView().state.Encode(); !bytes.Equal(x, y) {
		t.Fatal("manifests differ")
	}
	if x, y := a.applier.window.Snapshot(), b.applier.window.Snapshot(); !slices.EqualFunc(x, y, func(p, q *manifest.KeyedWrite) bool { return *p == *q }) {
		t.Fatal("idempotency windows differ")
	}
	if !bytes.Equal(a.Access().Encode(), b.Access().Encode()) {
		t.Fatal("keys differ")
	}
	if !maps.Equal(content(t, a), content(t, b)) {
		t.Fatal("entries differ")
	}
}

// content returns every entry and the newest value of every key.
func content(t testing.TB, l *Ledger) map[string]string {
	t.Helper()
	out := make(map[string]string)
	it, err := l.Entries(EntriesOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer it.Close()
	for it.Next() {
		e := it.Entry()
		out[fmt.Sprint("entry ", e.Seq)] = fmt.Sprint(e.Op, e.Time, e.Leaf) + string(e.Key) + string(e.Value)
		if got, err := l.Get(e.Key, Selector{}); err == nil {
			out["key "+string(e.Key)] = string(got.Value)
		}
	}
	if it.Err() != nil {
		t.Fatal(it.Err())
	}
	return out
}

// reopen simulates a crash and reopens the replica.
func (r *replica) reopen(t testing.TB, o vfs.CrashOptions) *replica {
	t.Helper()
	out := &replica{mem: r.mem.CrashClone(o)}
	opts := r.l.opts
	opts.FS, opts.Rebuild = out.mem, false
	var err error
	if out.l, err = Open(opts); err != nil {
		t.Fatal(err)
	}
	return out
}

// TestInstall brings a lagging follower up to the leader's sixth segment. Only missing segments are
// copied, existing ones are unchanged, and the follower continues as if it had applied the whole
// log, even after a power loss.
func TestInstall(t *testing.T) {
	for name, seen := range map[string]int{"new": 0, "lagging": 2, "nearly there": 5} {
		t.Run(name, func(t *testing.T) {
			c, leader, follower := newPair(t, 6, seen, nil)
			s := stage(t, leader.l, follower.l, StageOptions{SyncBytes: 128})
			missing := examine(t, s)
			if len(missing) != 6-seen {
				t.Fatalf("%d segments are missing, want %d", len(missing), 6-seen)
			}
			copyAll(t, leader.l, s)
			if err := follower.l.Install(s); err != nil {
				t.Fatal(err)
			}
			if index, _, _ := leader.l.SealPoint(); follower.l.AppliedIndex() != index {
				t.Fatalf("applied %d, the snapshot is as of %d", follower.l.AppliedIndex(), index)
			}
			cut := follower.reopen(t, vfs.CrashOptions{})
			for _, f := range []*replica{follower, cut} {
				c.feed(f.l)
				sameState(t, leader.l, f.l)
			}
			c.write(5, 100)
			c.seal(leader.l)
			for _, f := range []*replica{follower, cut} {
				c.feed(f.l)
				c.flush(f.l)
				sameState(t, leader.l, f.l)
			}
			if through, err := follower.l.Installed(); err != nil || through != leader.l.peekView().state.TreeSize {
				t.Fatalf("installed %d, %v", through, err)
			}
			if names, err := follower.mem.List("data/incoming"); err != nil || len(names) != 0 {
				t.Fatalf("leftover files: %v, %v", names, err)
			}
		})
	}
}

// TestInstallKeepsReaders checks that an installation does not affect earlier iterators and sizes.
func TestInstallKeepsReaders(t *testing.T) {
	c, leader, follower := newPair(t, 4, 1, nil)
	c.log = append([][]byte(nil), c.log...)
	own := &cluster{t: t, log: c.log[:20]} // partly in sealed memtables, both built and unbuilt
	own.feed(follower.l)
	before := content(t, follower.l)
	size, root := follower.l.Root()
	it, err := follower.l.Entries(EntriesOptions{})
	if err != nil {
		t.Fatal(err)
	}
	scan, err := follower.l.Scan(ScanOptions{AsOf: size - 1})
	if err != nil {
		t.Fatal(err)
	}
	s := stage(t, leader.l, follower.l, StageOptions{})
	copyAll(t, leader.l, s)
	it.Next()
	scan.Next()
	if err := follower.l.Install(s); err != nil {
		t.Fatal(err)
	}
	for n := uint64(0); n < size; n++ {
		e := it.Entry()
		want := fmt.Sprint(e.Op, e.Time, e.Leaf) + string(e.Key) + string(e.Value)
		if e.Seq != n || before[fmt.Sprint("entry ", n)] != want {
			t.Fatalf("entry %d is %+v", n, e.Record)
		}
		if more := it.Next(); more != (n+1 < size) {
			t.Fatalf("after entry %d: %v, %v", n, more, it.Err())
		}
	}
	for more := true; more; more = scan.Next() {
		if e := scan.Entry(); before["key "+string(e.Key)] != string(e.Value) {
			t.Fatalf("key %s has another value", e.Key)
		}
	}
	if err := errors.Join(it.Close(), scan.Close()); err != nil {
		t.Fatal(err)
	}
	if r, err := follower.l.RootAt(size); err != nil || r != root {
		t.Fatalf("the root of the first %d entries is %v, it was %v: %v", size, r, root, err)
	}
}

// TestStageRejects checks that Stage rejects data that is not a valid state of this cluster.
func TestStageRejects(t *testing.T) {
	_, leader, follower := newPair(t, 1, 0, nil)
	good, _, err := leader.l.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	state := *leader.l.peekView().state
	state.ClusterID = "another"
	flipped := bytes.Clone(good)
	flipped[len(flipped)/2] ^= 1
	for name, encoded := range map[string][]byte{"nothing": nil, "half": good[:len(good)/2], "flipped": flipped,
		"another cluster's": state.Encode()} {
		if _, err := follower.l.Stage(encoded, StageOptions{}); err == nil {
			t.Errorf("%s is staged", name)
		}
	}
	// An inconsistent state is rejected before anything changes.
	state = *leader.l.peekView().state
	state.Frontier = bytes.Clone(state.Frontier)
	state.Frontier[len(state.Frontier)-1] ^= 1
	s, err := follower.l.Stage(state.Encode(), StageOptions{})
	if err != nil {
		t.Fatal(err)
	}
	for _, part := range examine(t, s) {
		copyPart(t, leader.l, s, part, 100)
		if err := s.Finish(part); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Prepare(); err == nil {
		t.Fatal("a wrong frontier was accepted")
	}
	if err := follower.l.Install(s); err == nil {
		t.Fatal("an unprepared staging was installed")
	}
	s.Close()
	if _, ok, err := ReadInstallation(follower.mem, "data"); ok || err != nil {
		t.Fatalf("an installation marker exists: %v", err)
	}
}
