package ledger

import (
	"bytes"
	"errors"
	"fmt"
	"path"
	"reflect"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/vfs"
)

// A replayRig is a member with a store, and a replica with all files that decides the right results.
type replayRig struct {
	*cluster
	store         *memStore
	member, whole *replica
	results       []Result // of the log's commands
	isAtFloor     bool     // the member's directory is marked for saved lookups
}

func newReplayRig(t *testing.T) *replayRig {
	r := &replayRig{cluster: &cluster{t: t}, store: newMemStore(), whole: newReplica(t, nil), isAtFloor: true}
	r.member = newReplica(t, func(o *Options) {
		o.Cold, o.BlockCacheBytes = r.store, -1
		o.IsAtFloor = func() bool { return r.isAtFloor }
	})
	return r
}

// prepare encodes a write with the lookups that it has now.
func (r *replayRig) prepare(cmd *Command) []byte {
	r.t.Helper()
	found, err := r.whole.l.Check(r.t.Context(), cmd)
	if err != nil {
		r.t.Fatal(err)
	}
	data, err := command.EncodeIndexed(cmd, found, nil)
	if err != nil {
		r.t.Fatal(err)
	}
	return data
}

func (r *replayRig) commit(commands ...[]byte) {
	r.t.Helper()
	for _, data := range commands {
		r.add(data)
		index := uint64(len(r.log))
		r.results = append(r.results, mustApply(r.t, r.whole.l, index, bytes.Clone(r.log[index-1])))
	}
	if err := r.catchUp(r.member.l); err != nil {
		r.t.Fatal(err)
	}
}

// catchUp applies the rest of the log to l, and compares the results.
func (r *replayRig) catchUp(l *Ledger) error {
	r.t.Helper()
	for i := l.AppliedIndex(); i < uint64(len(r.log)); i++ {
		got, err := l.Apply(i+1, 1, bytes.Clone(r.log[i]))
		if err != nil {
			return err
		}
		if want := r.results[i]; !reflect.DeepEqual(got, want) {
			r.t.Fatalf("command %d gives %+v (%v), want %+v (%v)", i+1, got.Receipt, got.Err, want.Receipt, want.Err)
		}
	}
	return nil
}

// install turns the sealed memtables into segments.
func (r *replayRig) install() {
	r.t.Helper()
	r.flushBoth()
	for _, d := range r.whole.l.BuiltRoots() {
		r.commit(RecordCommand(d).Data)
	}
	r.flushBoth()
}

func (r *replayRig) flushBoth() {
	r.t.Helper()
	if err := errors.Join(flushAll(r.whole.l), flushAll(r.member.l)); err != nil {
		r.t.Fatal(err)
	}
}

func (r *replayRig) upload() {
	r.t.Helper()
	for _, g := range r.whole.l.Untiered() {
		o, err := r.store.upload(r.whole.mem, r.whole.l.dir.segmentFile(infoOf(g).ID), g)
		if err != nil {
			r.t.Fatal(err)
		}
		r.commit(TieredCommand(g, o).Data)
	}
}

func (r *replayRig) evict() {
	r.t.Helper()
	r.upload()
	evictAll(r.t, r.member.l)
}

// replayWithoutStore cuts the member's power and replays its log while the store is down.
func (r *replayRig) replayWithoutStore() error {
	r.t.Helper()
	if _, err := r.member.l.FilterStep(); err != nil { // deletes the unused files
		r.t.Fatal(err)
	}
	r.store.setUnavailable(true)
	defer r.store.setUnavailable(false)
	r.member = r.cutPower()
	return r.catchUp(r.member.l)
}

// cutPower returns the member after a power loss that brings back no evicted file.
func (r *replayRig) cutPower() *replica {
	r.t.Helper()
	if err := r.member.mem.SyncDir(r.member.l.dir.segmentDir()); err != nil {
		r.t.Fatal(err)
	}
	return r.member.reopen(r.t, vfs.CrashOptions{})
}

func (r *replayRig) lookupFiles() (names []string) {
	all, _ := r.member.mem.List("data/filters")
	for _, name := range all {
		if path.Ext(name) == ".lookups" {
			names = append(names, path.Join("data/filters", name))
		}
	}
	return names
}

func addOne(key string, onlyBalance bool) WriteOp {
	amount, _ := integer.Parse([]byte("1"))
	op := WriteOp{Key: []byte(key)}
	op.SetAdd(&command.Add{Amount: amount, OnlyBalance: onlyBalance})
	return op
}

// overtakeWrites returns writes of every kind whose keys have changed since their lookups.
func (r *replayRig) overtakeWrites() (late [][]byte) {
	put := func(key, value string) WriteOp {
		put := op(key)
		put.Value = []byte(value)
		return put
	}
	r.commit(r.prepare(&Command{Ops: []WriteOp{addOne("account", false), op("gone"), op("same")}}))
	ifAbsent := Condition{Kind: IfNoneMatch, Any: true}
	for _, w := range []WriteOp{addOne("account", true), addOne("ordinary", true), addOne("ordinary", false), addOne("text", false),
		addOne("huge", false), op("paid", ifAbsent), deletion("gone"), op("same", Condition{Kind: IfMatch, Seqs: []uint64{2}})} {
		late = append(late, r.prepare(&Command{Ops: []WriteOp{w}}))
	}
	r.commit(r.prepare(&Command{Ops: []WriteOp{addOne("account", false), put("ordinary", "7"), put("text", "seven"),
		put("huge", "999999999999999999999999999999999999999"), op("paid"), deletion("gone")}}))
	return late
}

// TestReplayNeedsNoStore checks that a member replays writes whose lookups precede a seal, however it
// has come to lack the sealed segment.
func TestReplayNeedsNoStore(t *testing.T) {
	for name, history := range map[string]func(r *replayRig, late [][]byte){
		"writes before the flush": func(r *replayRig, late [][]byte) {
			r.commit(late...)
			r.install()
			r.evict()
		},
		"writes after the flush": func(r *replayRig, late [][]byte) {
			r.install()
			r.commit(late...)
			r.evict()
		},
		"writes after the eviction": func(r *replayRig, late [][]byte) {
			r.install()
			r.evict()
			r.commit(late...)
		},
		"writes after a second seal that is not installed": func(r *replayRig, late [][]byte) {
			r.install()
			r.commit(late[:2]...)
			r.commit(SealNow())
			r.commit(late[2:]...)
			r.evict()
		},
		"eviction between a restart and the replay": func(r *replayRig, late [][]byte) {
			r.commit(late...)
			r.install()
			r.upload()
			if err := r.member.l.ListPublishedObjects(withObjectsOf(r.member.l)); err != nil {
				r.t.Fatal(err)
			}
			r.member = r.cutPower()
			evictAll(r.t, r.member.l)
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newReplayRig(t)
			late := r.overtakeWrites()
			r.commit(SealNow())
			history(r, late)
			if got := tiers(r.member.l); got != "cold" {
				t.Fatalf("the segments are %s", got)
			}
			for range 2 {
				if err := r.replayWithoutStore(); err != nil {
					t.Fatal(err)
				}
			}
			_, want := r.whole.l.Root()
			if _, got := r.member.l.Root(); got != want {
				t.Fatal("the replay has built another ledger")
			}
		})
	}
}

func withObjectsOf(l *Ledger) *manifest.State {
	state := new(manifest.State)
	for _, p := range l.Placements() {
		state.Segments = append(state.Segments, p.Segment)
	}
	return state
}

// TestReplayOfGuardedWriteNeedsNoStore covers the search for a subject that a key has been given since
// a write's lookups. The search continues past a tombstone.
func TestReplayOfGuardedWriteNeedsNoStore(t *testing.T) {
	r := newReplayRig(t)
	r.commit(command.EncodeErasure(&erasure.Change{Store: erasure.StoreID{1}}))
	size := r.whole.l.NextSeq()
	late := r.prepare(&Command{Ops: []WriteOp{op("k")}, ErasureRevision: 1, Guard: command.Guard{HasSubjects: true, Size: size}})
	encrypted := op("k")
	encrypted.ContentType = (&erasure.Envelope{Key: erasure.KeyID{Subject: erasure.SubjectID{1}, Generation: 1}}).Encode()
	r.commit(r.prepare(&Command{Ops: []WriteOp{encrypted}, ErasureRevision: 1}))
	r.commit(r.prepare(&Command{Ops: []WriteOp{deletion("k")}}))
	r.commit(SealNow(), late)
	if err := r.results[len(r.results)-1].Err; err != ErrStaleLookups {
		t.Fatalf("the guarded write gives %v", err)
	}
	r.install()
	r.evict()
	if err := r.replayWithoutStore(); err != nil {
		t.Fatal(err)
	}
}

// TestReplayAfterAdoptedCompaction covers a local segment that is replaced by the object of a compaction.
func TestReplayAfterAdoptedCompaction(t *testing.T) {
	r := newReplayRig(t)
	r.commit(putCommand(t, "old", nil), SealNow())
	r.install()
	r.evict()
	late := r.overtakeWrites()
	r.commit(SealNow())
	r.commit(late...)
	r.install()
	r.commit(command.EncodeMerge(manifest.Range{LastSeq: r.whole.l.Manifest().TreeSize - 1}))
	if err := compactAll(r.whole.l); err != nil {
		t.Fatal(err)
	}
	r.commit(RecordCommand(r.whole.l.MergedRoots()[0]).Data)
	if err := compactAll(r.whole.l); err != nil {
		t.Fatal(err)
	}
	r.upload()
	if err := compactAll(r.member.l); err != nil || tiers(r.member.l) != "cold" {
		t.Fatalf("the segments are %s: %v", tiers(r.member.l), err)
	}
	if err := r.replayWithoutStore(); err != nil {
		t.Fatal(err)
	}
}

// newUploadedReplayRig returns a member whose log has late writes, and which can evict their segment.
func newUploadedReplayRig(t *testing.T) *replayRig {
	r := newReplayRig(t)
	late := r.overtakeWrites()
	r.commit(SealNow())
	r.commit(late...)
	r.install()
	r.upload()
	return r
}

// TestReplayTrustsNoWrongLookups checks that a member asks the store if its kept lookups are corrupt, or
// belong to another history with the same seal point.
func TestReplayTrustsNoWrongLookups(t *testing.T) {
	other := newReplayRig(t)
	other.commit(other.prepare(&Command{Ops: []WriteOp{op("a"), op("b"), op("c")}}))
	late := other.prepare(&Command{Ops: []WriteOp{addOne("account", true)}})
	other.commit(other.prepare(&Command{Ops: slices.Repeat([]WriteOp{op("d")}, 6)}), SealNow(), late)
	other.install()
	other.evict()

	for name, source := range map[string]*replayRig{"corrupt": nil, "another history": other} {
		r := newUploadedReplayRig(t)
		r.evict()
		file := r.lookupFiles()[0]
		data, err := vfs.ReadFile(r.member.mem, file, 1<<20)
		if err := errors.Join(err, r.member.mem.Remove(file)); err != nil {
			t.Fatal(err)
		}
		data = bytes.Replace(data, []byte("7"), []byte("8"), 1)
		if source != nil {
			file = source.lookupFiles()[0]
			data, err = vfs.ReadFile(source.member.mem, file, 1<<20)
		}
		if err := errors.Join(err, vfs.WriteFileAtomic(r.member.mem, path.Dir(file), path.Base(file), data)); err != nil {
			t.Fatal(err)
		}
		index := r.member.l.peekView().state.AppliedIndex
		if err := r.replayWithoutStore(); !errors.Is(err, errUnavailable) || r.member.l.AppliedIndex() != index {
			t.Fatalf("%s: the replay gives %v after %d commands", name, err, r.member.l.AppliedIndex()-index)
		}
		if err := errors.Join(r.catchUp(r.member.l), r.replayWithoutStore()); err != nil {
			t.Fatalf("%s: after a replay with the store: %v", name, err)
		}
	}
}

// TestEvictionKeepsLookupsFirst fails each file operation of an eviction in turn.
func TestEvictionKeepsLookupsFirst(t *testing.T) {
	for _, isPersisted := range []bool{false, true} {
		for n := int64(1); ; n++ {
			r := newUploadedReplayRig(t)
			fault := vfs.FailOnce(n, nil)
			if isPersisted {
				fault = fault.Persisted()
			}
			r.member.l.setFS(vfs.NewInject(r.member.mem, fault.Hook))
			evictErr := r.member.l.Evict(t.Context(), ids(r.member.l)[0])
			r.member.l.setFS(r.member.mem)
			if err := compactAll(r.member.l); err != nil {
				t.Fatal(err)
			}
			r.store.setUnavailable(true)
			if err := r.catchUp(r.cutPower().l); err != nil {
				t.Fatalf("operation %d, after %v: %v", n, evictErr, err)
			}
			r.store.setUnavailable(false)
			r.evict()
			if err := r.replayWithoutStore(); err != nil {
				t.Fatalf("operation %d, after a second attempt: %v", n, err)
			}
			if fault.Fired() == 0 {
				break
			}
		}
	}
}

func TestLookupsAreNotSavedBelowTheirLevel(t *testing.T) {
	r := newReplayRig(t)
	r.isAtFloor = false
	late := r.overtakeWrites()
	r.commit(SealNow())
	r.commit(late...)
	r.install()
	r.evict()
	if files := r.lookupFiles(); len(files) != 0 {
		t.Fatalf("the member writes %v below the floor", files)
	}
}

func TestKeptLookupsEndWithTheirLog(t *testing.T) {
	r := newReplayRig(t)
	r.commit(putCommand(t, "first", nil))
	var late [][]byte
	for batch := range 2 { // more than one file holds
		cmd := new(Command)
		for i := range MaxBatchOps {
			cmd.Ops = append(cmd.Ops, op(fmt.Sprint("id/", batch, "/", i), Condition{Kind: IfNoneMatch, Any: true}))
		}
		late = append(late, r.prepare(cmd))
	}
	r.commit(putCommand(t, fmt.Sprint("id/1/", MaxBatchOps-1), nil), SealNow())
	r.commit(late...)
	r.install()
	r.evict()
	if err := r.replayWithoutStore(); err != nil || len(r.lookupFiles()) != 2 {
		t.Fatalf("the replay gives %v with the files %v", err, r.lookupFiles())
	}
	r.commit(SealNow())
	r.install()
	r.evict()
	buildFilters(t, r.member.l)
	if files := r.lookupFiles(); len(files) != 0 {
		t.Fatalf("the next seal leaves the files %v", files)
	}
}
