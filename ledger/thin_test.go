package ledger

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// A tileStore is a memStore with the tiles of an archive.
type tileStore struct{ *memStore }

func tileObject(index uint64) manifest.Object {
	return manifest.Object{Name: fmt.Sprint("tile/", index), Bytes: merkle.TileWidth * merkle.HashSize}
}

func (s tileStore) ReadTile(index uint64, dst []merkle.Hash) error {
	b, err := s.get(tileObject(index), 0, tileObject(index).Bytes)
	if err != nil {
		return err
	}
	for i := range dst {
		dst[i] = merkle.Hash(b[i*merkle.HashSize:])
	}
	return nil
}

// A thinRig has an evicted ledger on a crowded disk, and a replica with all files to compare it with.
type thinRig struct {
	*cluster
	store       tileStore
	thin, whole *replica
	policy      DiskPolicy
}

const thinTestEntries = 5000 // more than one seq tile

// newThinRig writes one segment per size. In the middle of each, it calls edit for one write.
func newThinRig(t *testing.T, edit func(segment int, cmd *Command), sizes ...int) *thinRig {
	r := &thinRig{cluster: &cluster{t: t}, store: tileStore{newMemStore()}}
	r.policy = DiskPolicy{HeadroomBytes: 1 << 50, CanThin: func([]byte) bool { return true }}
	r.thin, r.whole = r.newMember(), newReplica(t, func(o *Options) { o.BlockBytes = 0 })
	for segment, size := range sizes {
		if segment > 0 {
			size-- // the record of the previous segment
		}
		for i := range size {
			cmd := &Command{Ops: []WriteOp{{Op: tlog.OpPut, Key: thinKey(segment, i), Value: valueOf(uint64(i), 20)}}}
			if i == size/2 && edit != nil {
				edit(segment, cmd)
			}
			r.add(mustEncode(t, cmd))
		}
		r.seal(r.thin.l)
		r.feed(r.whole.l)
		r.flush(r.whole.l)
	}
	r.tier(r.store.memStore, r.thin)
	for index := range r.whole.l.NextSeq() / merkle.TileWidth {
		leaves, err := r.whole.l.readOwnTile(index)
		if err != nil {
			t.Fatal(err)
		}
		name := tileObject(index).Name
		for _, leaf := range leaves {
			r.store.held[name] = append(r.store.held[name], leaf[:]...)
		}
	}
	evictAll(t, r.thin.l)
	return r
}

func thinKey(segment, i int) []byte { return fmt.Appendf(nil, "%04d/%d", i*7919%10007, segment) }

func (r *thinRig) newMember() *replica {
	return newReplica(r.t, func(o *Options) {
		o.Cold, o.BlockBytes = r.store, 0
		o.DiskPolicy = func(uint64) DiskPolicy { return r.policy }
	})
}

// thinDue thins what is due if the archive has the given size, and returns describeTails.
func (r *thinRig) thinDue(published uint64) string {
	r.t.Helper()
	usage, err := r.thin.l.DiskUsage()
	if err != nil {
		r.t.Fatal(err)
	}
	for _, id := range r.thin.l.DueThinnings(usage, published) {
		if err := r.thin.l.Thin(context.Background(), id); err != nil {
			r.t.Fatal(err)
		}
	}
	return describeTails(r.thin.l)
}

// describeTails returns a letter per segment: t if its tail is thin, and otherwise w.
func describeTails(l *Ledger) (letters string) {
	for _, t := range l.peekView().tables {
		if t.thin != nil {
			letters += "t"
		} else {
			letters += "w"
		}
	}
	return letters
}

// compareProofs checks that l proves a sample of the entries exactly as the replica with all files does.
func (r *thinRig) compareProofs(l *Ledger) {
	r.t.Helper()
	for seq := uint64(1); seq < l.NextSeq(); seq += 701 {
		e, err := r.whole.l.peekView().entryAt(seq, false)
		if err != nil {
			r.t.Fatal(err)
		}
		want, wantErr := ProveEntry(r.whole.l, e.Key, Selector{})
		got, err := ProveEntry(l, e.Key, Selector{})
		if err != nil || wantErr != nil || !reflect.DeepEqual(got, want) {
			r.t.Fatalf("the proofs of entry %d differ: %v, %v", seq, err, wantErr)
		}
	}
}

func TestWhichTailsAreThinned(t *testing.T) {
	retainKey := func(segment int, cmd *Command) {
		if segment == 3 {
			cmd.IdempotencyKey, cmd.Retention = "retried later", time.Hour
		}
	}
	r := newThinRig(t, retainKey, minThinEntries, minThinEntries-1, minThinEntries, minThinEntries, minThinEntries)
	all, crowded := r.thin.l.NextSeq(), r.policy
	check := func(situation string, published uint64, want string) {
		t.Helper()
		if got := r.thinDue(published); got != want {
			t.Fatalf("%s: the tails are %s, want %s", situation, got, want)
		}
		r.policy, r.thin.l.opts.RecentAge = crowded, 0
	}
	r.policy.HeadroomBytes = 1
	check("ample space", all, "wwwww")
	r.policy.CanThin = func([]byte) bool { return false }
	check("below level 9", all, "wwwww")
	r.thin.l.opts.RecentAge = time.Hour
	check("recent entries", all, "wwwww")
	check("an unpublished tile", minThinEntries-1, "wwwww")
	space, _ := r.thin.mem.Space("data")
	r.policy.HeadroomBytes = space.Free / uncrowdedHeadrooms
	check("slightly crowded", all, "twwww")
	check("crowded", all, "twtww") // not the small one, the one with a key, or the newest

	member := r.newMember()
	s := stage(t, r.thin.l, member.l, StageOptions{})
	copyAll(t, r.thin.l, s)
	if err := member.l.Install(s); err != nil {
		t.Fatal(err)
	}
	r.feed(member.l)
	if got := describeTails(member.l); got != "twtww" {
		t.Errorf("the tails of a new member are %s", got)
	}
	r.compareProofs(member.l)
}

func TestThinTailsWithoutStore(t *testing.T) {
	const checkedSize, accessKeySeq = 1000, thinTestEntries / 2
	accessKey := []byte(proofPrefixes(nil)[0] + "app")
	r := newThinRig(t, func(segment int, cmd *Command) {
		if segment == 0 {
			cmd.Ops[0].Key = accessKey
		}
	}, thinTestEntries, thinTestEntries, thinTestEntries)
	size := r.thin.l.NextSeq()
	before := r.thin.l.Copies()[0].Bytes
	r.thinDue(size)
	if after := r.thin.l.Copies()[0].Bytes; after > before/2 {
		t.Errorf("a tail of %d bytes is thinned to %d", before, after)
	}
	if _, err := r.thin.l.KeepRootAt(checkedSize); err != nil {
		t.Fatal(err)
	}
	r.thinDue(size) // adds the tile of that root
	if err := compactAll(r.thin.l); err != nil {
		t.Fatal(err)
	}

	r.store.setUnavailable(true)
	l := r.thin.reopen(t, vfs.CrashOptions{Keep: vfs.KeepAll}).l
	r.feed(l)
	if got := describeTails(l); got != "ttw" {
		t.Fatalf("the tails are %s", got)
	}
	for _, c := range l.Copies() {
		if err := l.VerifyCopy(t.Context(), c, nil); err != nil {
			t.Errorf("scrub: %v", err)
		}
	}
	for what, seq := range map[string]uint64{"a checked root": checkedSize, "an access key": accessKeySeq,
		"a segment record": thinTestEntries, "the first entry after the thin segments": 2 * thinTestEntries} {
		want, _ := r.whole.l.Inclusion(seq, size)
		if got, err := l.Inclusion(seq, size); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("the proof of %s: %v", what, err)
		}
	}
	first := l.peekView().tables[0]
	ordinal, err := first.Ordinal(accessKeySeq)
	if err == nil {
		_, err = first.MultiProof([]uint64{ordinal - 1, ordinal})
	}
	if err != nil {
		t.Errorf("the proof of an access key in its segment: %v", err)
	}
	proof, err := l.ConsistencyProof(4000, size)
	if proof != nil || !errors.As(err, new(*ColdError)) || vfs.IsCorrupt(err) {
		t.Errorf("a proof from an old pin gives %d hashes and %v", len(proof), err)
	}
	r.store.setUnavailable(false)
	r.store.reads = 0
	if _, err := l.ConsistencyProof(4000, size); err != nil || r.store.reads != 1 {
		t.Errorf("that proof takes %d reads from the store: %v", r.store.reads, err)
	}
	r.compareProofs(l)
}

func TestThinTailSurvivesCorruption(t *testing.T) {
	r := newThinRig(t, nil, thinTestEntries, minThinEntries)
	l := r.thin.l
	r.thinDue(l.NextSeq())
	delete(r.store.held, tileObject(2).Name)
	r.store.held[tileObject(5).Name] = r.store.held[tileObject(6).Name]
	r.compareProofs(l)

	for at := int64(0); at < int64(l.Copies()[0].Bytes); at += 1999 {
		c := l.Copies()[0]
		f, err := r.thin.mem.OpenRW(c.File)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.WriteAt([]byte("rot"), at); err != nil {
			t.Fatal(err)
		}
		f.Close()
		if err := l.VerifyCopy(t.Context(), c, nil); !vfs.IsCorrupt(err) {
			t.Fatalf("offset %d: a scrub gives %v", at, err)
		}
		r.compareProofs(l)
		if err := l.RenewMeta(t.Context(), c.ID); err != nil {
			t.Fatal(err)
		}
		if err := l.VerifyCopy(t.Context(), c, nil); err != nil {
			t.Fatalf("offset %d: the renewed tail: %v", at, err)
		}
	}
}

func TestThinSegmentsAreFetchedAndCompacted(t *testing.T) {
	r := newThinRig(t, nil, thinTestEntries, thinTestEntries, minThinEntries)
	l := r.thin.l
	r.thinDue(l.NextSeq())
	if err := l.Fetch(t.Context(), ids(l)[0]); err != nil {
		t.Fatal(err)
	}
	r.compareProofs(l)
	r.policy = DiskPolicy{}
	r.compactFully(l)
	r.feed(r.whole.l)
	if err := compactAll(r.whole.l); err != nil { // compares the recorded root with its own
		t.Fatal(err)
	}
	if got := describeTails(l); got != "w" {
		t.Errorf("the tails are %s", got)
	}
	r.compareProofs(l)
}

// TestThinSegmentIsExtracted checks that a segment with a thin tail is rebuilt from a compaction's
// output, after its own object, which has the omitted parts of that tail, has been swept.
func TestThinSegmentIsExtracted(t *testing.T) {
	r := newThinRig(t, nil, thinTestEntries, thinTestEntries, minThinEntries)
	l := r.thin.l
	if got := r.thinDue(l.NextSeq()); got != "ttw" {
		t.Fatalf("the tails are %s", got)
	}

	// Only the other member learns of the compaction.
	other := newReplica(t, func(o *Options) { o.BlockBytes = 0 })
	r.feed(other.l)
	r.flush(other.l)
	r.compactFully(other.l)
	output := other.l.peekView().state.Segments[0]
	clear(r.store.held)
	object, err := r.store.upload(other.mem, other.l.dir.segmentFile(infoOf(output).ID), output)
	if err != nil {
		t.Fatal(err)
	}
	output.Object = object
	if _, err := l.Get(thinKey(0, 1), Selector{}); !vfs.IsCorrupt(err) {
		t.Fatalf("a read of a swept segment gives %v", err)
	}

	for _, id := range ids(l) {
		if err := l.Extract(t.Context(), id, output); err != nil {
			t.Fatal(err)
		}
	}
	r.store.setUnavailable(true)
	r.compareProofs(l)

	l = r.thin.reopen(t, vfs.CrashOptions{Keep: vfs.KeepNone}).l
	for segment := range 3 {
		if _, err := l.Get(thinKey(segment, 1), Selector{}); err != nil {
			t.Errorf("segment %d after a power loss: %v", segment, err)
		}
	}
}
