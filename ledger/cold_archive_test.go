package ledger

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// openRestored opens a new directory from a published state. Its log starts after the seal point.
func openRestored(t testing.TB, state *manifest.State, store *memStore) (*cluster, *replica) {
	t.Helper()
	r := &replica{mem: vfs.NewMem()}
	if err := PutRestored(r.mem, "data", state, []byte("members")); err != nil {
		t.Fatal(err)
	}
	opts := testOptions(r.mem)
	opts.Cold = store
	var err error
	if r.l, err = Open(opts); err != nil {
		t.Fatal(err)
	}
	return &cluster{t: t, log: make([][]byte, state.AppliedIndex)}, r
}

// recordRestored proposes the commands that a restored ledger's leader would, and returns their
// number.
func (c *cluster) recordRestored(l *Ledger) (commands int) {
	c.t.Helper()
	for {
		wants := l.RestoreCommands()
		if len(wants) == 0 {
			return commands
		}
		if commands += len(wants); commands > 1000 {
			c.t.Fatalf("restore commands do not converge: %+v", wants)
		}
		for _, w := range wants {
			c.add(w.Data)
		}
		c.feed(l)
	}
}

// recordsOf replays the ledger's segment records and returns the resulting segment list.
func recordsOf(t *testing.T, l *Ledger) (line []tlog.Descriptor) {
	t.Helper()
	it, err := l.Entries(EntriesOptions{})
	for _, e := range drainIterator(t, it, err) {
		if e.Op != tlog.OpSegment {
			continue
		}
		d, err := tlog.ParseDescriptor(e.Value)
		if err != nil {
			t.Fatal(err)
		}
		from := slices.IndexFunc(line, func(x tlog.Descriptor) bool { return x.FirstSeq == d.FirstSeq })
		to := slices.IndexFunc(line, func(x tlog.Descriptor) bool { return x.LastSeq == d.LastSeq })
		switch last := len(line) - 1; {
		case from < 0 && (last < 0 && d.FirstSeq == 0 || last >= 0 && d.FirstSeq == line[last].LastSeq+1):
			line = append(line, d)
		case from >= 0 && d.LastSeq > line[last].LastSeq:
			line = append(line[:from], d)
		case from >= 0 && to > from:
			line = slices.Replace(line, from, to+1, d)
		default:
			t.Fatalf("entry %d records %s, which does not follow from %+v", e.Seq, d.ID(), line)
		}
	}
	return line
}

// checkRecords checks that the ledger's segment records match its partition.
func checkRecords(t *testing.T, l *Ledger) {
	t.Helper()
	line, p := recordsOf(t, l), l.partition.Load()
	var recorded []tlog.Descriptor
	for _, r := range p.recorded {
		recorded = append(recorded, recordedDescriptor(r))
	}
	if !slices.Equal(line, recorded) {
		t.Fatalf("the ledger records %+v, and the log %+v", line, recorded)
	}
}

// TestArchiveAndRestore runs writes, seals, merges and uploads in random order, and restores every
// state that can be published. The restored ledger must have the entries, roots, timestamps and
// idempotency keys up to the seal point, record each segment and its object again, and then behave
// normally on all replicas.
func TestArchiveAndRestore(t *testing.T) {
	published, swallows, straddled := 0, 0, 0
	rapid.Check(t, func(rt *rapid.T) {
		store := newMemStore()
		c, r := &cluster{t: t}, newReplica(t, func(o *Options) { o.Cold = store })
		defer func() { r.l.Close() }()
		var candidate *manifest.State
		do := map[string]func(){
			"write": func() { c.write(rapid.IntRange(1, 9).Draw(rt, "writes"), 60); c.feed(r.l) },
			"seal":  func() { c.add(SealNow()); c.feed(r.l) },
			"keys": func() {
				c.add(keyCommand(t, r.l.Access(), "root", fmt.Sprintf("key%d", len(c.log)), access.Admin))
				c.feed(r.l)
			},
			"flush": func() { c.flush(r.l) },
			"record": func() {
				c.flush(r.l)
				for _, d := range r.l.BuiltRoots() {
					if rapid.Bool().Draw(rt, "recorded") {
						c.add(RecordCommand(d).Data)
						c.feed(r.l)
					}
				}
				c.flush(r.l)
			},
			"upload": func() {
				for _, g := range r.l.Untiered() {
					if rapid.IntRange(0, 3).Draw(rt, "uploaded") > 0 {
						o, err := store.upload(r.mem, r.l.dir.segmentFile(infoOf(g).ID), g)
						testkit.NoError(t, err)
						c.add(TieredCommand(g, o).Data)
						c.feed(r.l)
					}
				}
			},
			"merge": func() {
				p := r.l.partition.Load()
				if n := len(p.recorded); n > 1 {
					from := rapid.IntRange(0, n-2).Draw(rt, "from")
					to := rapid.IntRange(from+1, n-1).Draw(rt, "to")
					c.add(command.EncodeMerge(manifest.Range{FirstSeq: p.recorded[from].FirstSeq, LastSeq: p.recorded[to].LastSeq}))
					c.feed(r.l)
				}
			},
			"compact": func() {
				testkit.NoError(t, compactAll(r.l))
				for _, d := range r.l.MergedRoots() {
					c.add(RecordCommand(d).Data)
				}
				c.feed(r.l)
				testkit.NoError(t, compactAll(r.l))
			},
			"grow":      func() { c.write(3, 60); c.seal(r.l) },
			"candidate": func() { candidate = r.l.Candidate() },
			"restart": func() {
				testkit.NoError(t, r.l.Close())
				r = r.reopen(t, vfs.CrashOptions{Keep: vfs.KeepAll})
				c.feed(r.l)
				candidate = nil
				if wants := r.l.RestoreCommands(); len(wants) > 0 {
					rt.Fatalf("a ledger with its log wants %+v", wants)
				}
			},
		}
		do["candidate merged"] = func() {
			for _, step := range []string{"grow", "candidate", "grow", "merge", "compact"} {
				do[step]()
			}
		}
		names := append(slices.Sorted(maps.Keys(do)), "grow", "grow", "merge", "compact", "upload", "upload", "candidate")
		for range 60 {
			do[rapid.SampledFrom(names).Draw(rt, "step")]()
			if candidate == nil {
				continue
			}
			state, swallowed, err := r.l.Archive(candidate)
			testkit.NoError(t, err)
			if swallowed {
				candidate, swallows = r.l.Candidate(), swallows+1
			}
			if state == nil {
				continue
			}
			candidate = nil
			published++
			if last := state.Segments[len(state.Segments)-1]; last.FirstSeq < state.RecordedThrough() {
				straddled++
			}
			checkRestored(rt, t, r.l, state, store)
		}
	})
	if published < 10 || swallows < 10 || straddled < 3 {
		t.Errorf("too little coverage: %d states published, %d candidates superseded, %d merged across the last record", published, swallows,
			straddled)
	}
}

// checkRestored restores a state, verifies it and continues to use it.
func checkRestored(rt *rapid.T, t *testing.T, origin *Ledger, state *manifest.State, store *memStore) {
	c, a := openRestored(t, state, store)
	defer func() { a.l.Close() }()
	want, got := content(t, origin), content(t, a.l)
	for key, value := range got {
		if seq := state.TreeSize; strings.HasPrefix(key, "entry ") && want[key] != value {
			rt.Fatalf("%s of %d is %q, was %q", key, seq, value, want[key])
		}
	}
	size, root := a.l.Root()
	was, err := origin.RootAt(state.TreeSize)
	testkit.NoError(t, err)
	if size != state.TreeSize || root != was {
		rt.Fatalf("restored are %d entries with root %s, published %d with %s", size, root, state.TreeSize, was)
	}
	if index, term, members := a.l.SealPoint(); index != state.AppliedIndex || term != state.AppliedTerm ||
		string(members) != "members" {
		rt.Fatalf("the seal point is %d of term %d with %q", index, term, members)
	}
	for n := range state.AppliedIndex { // idempotency keys survive the restore
		cmd := &Command{IdempotencyKey: fmt.Sprintf("id-%d", n), Ops: []WriteOp{{Op: tlog.OpPut, Key: []byte("x")}}}
		if a.l.applier.window.Find(cmd.IdempotencyKey) != nil && origin.applier.window.Find(cmd.IdempotencyKey) == nil &&
			len(origin.applier.window.Snapshot()) < testWindow {
			rt.Fatalf("%s is remembered", cmd.IdempotencyKey)
		}
	}
	if !bytes.Equal(a.l.Access().Encode(), state.Access) {
		rt.Fatalf("the restored ledger has other keys: %s", names(a.l.Access()))
	}
	early := putAs(t, "app", "early")
	command.StampTime(early, 1)
	c.log = append(c.log, early)
	c.recordRestored(a.l)
	c.feed(a.l)
	if e, err := a.l.Get([]byte("early"), Selector{}); err != nil || e.Time < state.LastTime {
		rt.Fatalf("entry written after time %d: %+v, %v", state.LastTime, e, err)
	}
	checkRecords(t, a.l)
	p := a.l.partition.Load()
	if p.size() != state.TreeSize || len(p.recorded) != len(state.Segments) || len(p.compactions) > 0 {
		rt.Fatalf("recorded are %+v", p)
	}
	for i, r := range p.recorded {
		if r.Object != state.Segments[i].Object || r.Root != state.Segments[i].Root {
			rt.Fatalf("segment %d is recorded as %+v, restored was %+v", i, r, state.Segments[i])
		}
	}
	// Seal, merge everything and publish again. A second replica and a restarted one must agree.
	c.write(5, 60)
	c.seal(a.l)
	for _, w := range a.l.MergesLeft(true) {
		c.add(w.Data)
	}
	c.feed(a.l)
	testkit.NoError(t, compactAll(a.l))
	for _, d := range a.l.MergedRoots() {
		c.add(RecordCommand(d).Data)
	}
	c.feed(a.l)
	testkit.NoError(t, compactAll(a.l))
	c.tier(store, a)
	next, swallowed, err := a.l.Archive(a.l.Candidate())
	if testkit.NoError(t, err); next == nil || swallowed || next.TreeSize <= state.TreeSize {
		rt.Fatalf("the restored ledger publishes %+v", next)
	}
	checkRecords(t, a.l)
	if at, err := a.l.RootAt(state.TreeSize); err != nil || at != was {
		rt.Fatalf("the root of what was published is %s now, %v", at, err)
	}
	_, b := openRestored(t, state, store)
	defer b.l.Close()
	c.feed(b.l)
	again := a.reopen(t, vfs.CrashOptions{Keep: vfs.KeepNone})
	defer again.l.Close()
	c.feed(again.l)
	size, root = a.l.Root()
	for _, r := range []*replica{b, again} {
		if s, h := r.l.Root(); s != size || h != root {
			rt.Fatalf("one replica has %d entries with root %s, another %d with %s", size, root, s, h)
		}
		if wants := r.l.RestoreCommands(); len(wants) > 0 {
			rt.Fatalf("restore commands remain: %+v", wants)
		}
	}
}

// TestArchiveWaits checks that nothing is published until the last segment is recorded and has an
// object.
func TestArchiveWaits(t *testing.T) {
	store := newMemStore()
	c, r := &cluster{t: t}, newReplica(t, func(o *Options) { o.Cold = store })
	if r.l.Candidate() != nil {
		t.Fatal("an empty ledger has something to publish")
	}
	publishes := func(want bool) *manifest.State {
		t.Helper()
		state, swallowed, err := r.l.Archive(r.l.Candidate())
		if err != nil || swallowed || (state != nil) != want {
			t.Fatalf("%+v, %v, %v", state, swallowed, err)
		}
		return state
	}
	for range 3 {
		c.write(4, 60)
		c.seal(r.l)
		publishes(false)
		c.tier(store, r)
		publishes(true)
	}
	evictAll(t, r.l)
	state := publishes(true)
	for _, g := range state.Segments {
		if g.Tier != manifest.Cold || g.Bytes != g.Object.Bytes || store.held[g.Object.Name] == nil {
			t.Fatalf("%+v", g)
		}
	}
	store.setUnavailable(true)
	mem := vfs.NewMem()
	testkit.NoError(t, PutRestored(mem, "data", state, nil))
	opts := testOptions(mem)
	opts.Cold = store
	if _, err := Open(opts); !errors.Is(err, errUnavailable) {
		t.Fatalf("restored without the store: %v", err)
	}
	store.setUnavailable(false)
	l, err := Open(opts)
	testkit.NoError(t, err)
	defer l.Close()
	if size, root := l.Root(); size != state.TreeSize {
		t.Fatal(size, root)
	}
}

// TestFetchAll checks that FetchAll downloads all segments concurrently and resumes an earlier
// attempt.
func TestFetchAll(t *testing.T) {
	c, store, r := newTiered(t, 9)
	evictAll(t, r.l)
	want := content(t, r.l)
	var last FetchProgress
	report := func(p FetchProgress) {
		if p.BytesDone < last.BytesDone || p.SegmentsDone < last.SegmentsDone {
			t.Errorf("%+v after %+v", p, last)
		}
		last = p
	}
	ctx, cancel := context.WithCancel(t.Context())
	err := r.l.FetchAll(ctx, 3, func(p FetchProgress) {
		if p.SegmentsDone == 4 {
			cancel()
		}
	})
	if !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	store.setUnavailable(true)
	if err := r.l.FetchAll(t.Context(), 3, nil); !errors.Is(err, errUnavailable) {
		t.Fatal(err)
	}
	store.setUnavailable(false)
	testkit.NoError(t, r.l.FetchAll(t.Context(), 0, report))
	testkit.NoError(t, compactAll(r.l))
	if n, m := r.files(t); n != 9 || m != 0 || last.Segments != last.SegmentsDone || last.Bytes != last.BytesDone || last.Bytes == 0 {
		t.Fatalf("%d files and %d meta tails: %+v", n, m, last)
	}
	store.setUnavailable(true)
	if got := content(t, r.l); !maps.Equal(got, want) {
		t.Fatal("content differs after fetching")
	}
	if got := len(r.l.files.pinCounts()); got != 0 {
		t.Fatalf("%d files are pinned", got)
	}
	c.feed(r.l)
}

// TestTileHashes compares tiles with the leaves.
func TestTileHashes(t *testing.T) {
	c, r := &cluster{t: t}, newReplica(t, nil)
	for range 3 {
		c.write(200, 10)
		c.seal(r.l)
	}
	size := r.l.NextSeq()
	leaves := make([]merkle.Hash, size)
	testkit.NoError(t, r.l.ReadLeaves(0, leaves))
	for i := uint64(0); ; i++ {
		w := merkle.TileWidthAt(0, i, size)
		for _, width := range []int{w, 1, w + 1, 257, 0} {
			got, err := r.l.TileHashes(merkle.Tile{Index: i, Width: width})
			switch {
			case width > w || width == 0:
				if !errors.Is(err, merkle.ErrRange) {
					t.Fatalf("tile %d of width %d: %v", i, width, err)
				}
			case err != nil || !slices.Equal(got, leaves[i*256:i*256+uint64(width)]):
				t.Fatalf("tile %d of width %d: %v", i, width, err)
			}
		}
		if w == 0 {
			break
		}
	}
	upper, err := r.l.TileHashes(merkle.Tile{Level: 1, Width: int(size / 256)})
	for i, h := range upper {
		if h != merkle.RootOf(leaves[i*256:i*256+256]) {
			t.Fatalf("hash %d of level 1", i)
		}
	}
	if err != nil || len(upper) < 2 {
		t.Fatal(len(upper), err)
	}
}

// TestRecordAcrossSegments applies a record that replaces the last segments and extends beyond
// them. Only a restore produces such a segment, so a ledger that lacks it has diverged.
func TestRecordAcrossSegments(t *testing.T) {
	c, r := &cluster{t: t}, newReplica(t, nil)
	c.write(3, 60)
	c.seal(r.l)
	c.write(3, 60)
	c.add(SealNow())
	c.feed(r.l)
	c.flush(r.l)
	built := r.l.BuiltRoots()
	if len(built) != 1 || r.l.NextSeq() != built[0].LastSeq+1 {
		t.Fatalf("built are %+v", built)
	}
	across := tlog.Descriptor{LastSeq: built[0].LastSeq, Entries: built[0].LastSeq + 1}
	data := RecordCommand(across).Data
	command.StampTime(data, 1)
	_, err := r.l.Apply(uint64(len(c.log))+1, 1, data)
	if diverged := (*DivergedError)(nil); !errors.As(err, &diverged) {
		t.Fatal(err)
	}
}

// TestRestoreConcurrently checks that Open fetches metadata tails concurrently and fails if one is
// missing.
func TestRestoreConcurrently(t *testing.T) {
	_, store, r := newTiered(t, 20)
	state, _, err := r.l.Archive(r.l.Candidate())
	testkit.NoError(t, err)
	open := func() (*Ledger, error) {
		mem := vfs.NewMem()
		testkit.NoError(t, PutRestored(mem, "data", state, nil))
		opts := testOptions(mem)
		opts.Cold, opts.Manual = store, false
		return Open(opts)
	}
	l, err := open()
	testkit.NoError(t, err)
	if size, root := l.Root(); size != state.TreeSize || root == (merkle.Hash{}) {
		t.Fatal(size, root)
	}
	testkit.NoError(t, l.Close())
	delete(store.held, state.Segments[7].Object.Name)
	var cold *ColdError
	if _, err := open(); !errors.As(err, &cold) || cold.Object != state.Segments[7].Object.Name ||
		strings.Count(err.Error(), "ledger: ") != 1 {
		t.Fatal(err)
	}
}
