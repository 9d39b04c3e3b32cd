package buckettest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

// Options configures a Writer. Zero values select the defaults.
type Options struct {
	ClusterSeed uint64 // different seeds produce different ledgers
	BlockBytes  int    // data block size; default 1 KiB
	Compression segfile.Compression
}

// A Writer is a ledger and the store that it is published to. It is not safe for concurrent use.
type Writer struct {
	Store objstore.Store
	Node  *node.Node

	t   testing.TB
	rng *rand.Rand
	id  archive.Identity
}

// New opens an empty ledger that is closed when the test ends.
func New(t testing.TB, store objstore.Store, o Options) *Writer {
	t.Helper()
	if o.BlockBytes == 0 {
		o.BlockBytes = 1 << 10
	}
	seed := o.ClusterSeed + 1
	clock := int64(1_790_000_000_000_000)
	n, err := node.Open(node.Options{FS: vfs.NewMem(), Dir: "data", NodeID: 1, Seed: seed, RaftAddr: "127.0.0.1:9001",
		Heartbeat: 5 * time.Millisecond, Now: func() time.Time { return time.UnixMicro(clock) },
		WAL: wal.Options{FileBytes: 1 << 20, SpareFiles: 1},
		Ledger: ledger.Options{SealBytes: 1 << 30, SealAge: -1, BlockBytes: o.BlockBytes, Compression: o.Compression,
			CompactFanIn: -1}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	})
	select {
	case <-n.Ready():
	case <-n.Failed():
		t.Fatal(n.Err())
	}
	return &Writer{Store: store, Node: n, t: t, rng: rand.New(rand.NewPCG(seed, 1))}
}

// Write appends ops as one command.
func (w *Writer) Write(ops ...ledger.WriteOp) ledger.Receipt {
	w.t.Helper()
	r, err := w.Node.Write(context.Background(), &ledger.Command{Ops: ops})
	if err != nil {
		w.t.Fatal(err)
	}
	return r
}

// Put appends a version.
func (w *Writer) Put(key string, value []byte) uint64 {
	w.t.Helper()
	return w.Write(ledger.WriteOp{Op: tlog.OpPut, Key: []byte(key), ContentType: "text/plain", Value: value}).FirstSeq
}

// Delete appends a tombstone.
func (w *Writer) Delete(key string) uint64 {
	w.t.Helper()
	return w.Write(ledger.WriteOp{Op: tlog.OpDelete, Key: []byte(key)}).FirstSeq
}

// Noise returns n incompressible bytes.
func (w *Writer) Noise(n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(w.rng.Uint32())
	}
	return b
}

// Fill appends n versions of n/2 keys.
func (w *Writer) Fill(n int) {
	w.t.Helper()
	var ops []ledger.WriteOp
	for i := range n {
		ops = append(ops, ledger.WriteOp{Op: tlog.OpPut, Key: fmt.Appendf(nil, "key/%06d", w.rng.IntN(n/2+1)),
			Value: w.Noise(40 + i%60)})
		if len(ops) == 500 || i == n-1 {
			w.Write(ops...)
			ops = nil
		}
	}
}

// Seal seals all entries and returns the resulting manifest state.
func (w *Writer) Seal() *manifest.State {
	w.t.Helper()
	if _, err := w.Node.Seal(context.Background()); err != nil {
		w.t.Fatal(err)
	}
	return w.Node.Ledger().Candidate()
}

// Compact compacts all segments into one.
func (w *Writer) Compact() {
	w.t.Helper()
	if _, err := w.Node.Compact(context.Background(), true); err != nil {
		w.t.Fatal(err)
	}
}

// Publish seals, uploads and publishes the ledger, and returns the publication as a reader sees it.
func (w *Writer) Publish() *archive.Published {
	w.t.Helper()
	return w.PublishState(w.Seal())
}

// PublishState publishes a state that Seal has returned.
func (w *Writer) PublishState(sealed *manifest.State) *archive.Published {
	w.t.Helper()
	ctx := context.Background()
	must := func(err error) {
		w.t.Helper()
		if err != nil {
			w.t.Fatal(err)
		}
	}
	state := *sealed
	state.Segments = append([]manifest.Segment(nil), state.Segments...)
	for i := range state.Segments {
		g := &state.Segments[i]
		g.Object, g.Tier = w.uploadSegment(*g), manifest.Cold
		g.Bytes = g.Object.Bytes
	}
	if w.id.LedgerID == "" {
		w.id = archive.Identity{LedgerID: state.ClusterID, Origin: ledger.DefaultOrigin(state.ClusterID)}
		must(archive.Claim(ctx, w.Store, w.id))
	}
	root, err := w.Node.Ledger().RootAt(state.TreeSize)
	must(err)
	c := tlog.Checkpoint{Origin: w.id.Origin, Size: state.TreeSize, Root: root}
	text, err := c.Text()
	must(err)
	must(archive.Publish(ctx, w.Store, archive.Publication{Identity: w.id, State: &state, Checkpoint: []byte(text),
		Tree: w.Node.Ledger()}))
	p, err := archive.Read(ctx, w.Store)
	must(err)
	return p
}

// PublishAndSweep compacts the ledger, publishes a tree that completes the partial leaf tiles, and then
// sweeps the store as if every earlier publication were old.
func (w *Writer) PublishAndSweep() *archive.Published {
	w.t.Helper()
	w.Fill(merkle.TileWidth)
	w.Seal()
	w.Compact()
	p := w.Publish()

	isListed := func(name string) bool {
		return slices.ContainsFunc(p.State.Segments, func(g manifest.Segment) bool { return g.Object.Name == name })
	}
	opts := objstore.SweepOptions{Keep: isListed, Published: p.State.TreeSize, StoreTime: time.Now().AddDate(100, 0, 0)}
	if result, err := objstore.Sweep(context.Background(), w.Store, opts, new(objstore.SweepCursor)); err != nil || result.Deleted == 0 {
		w.t.Fatalf("the sweep: %+v, %v", result, err)
	}
	return p
}

// uploadSegment uploads a segment unless it already exists.
func (w *Writer) uploadSegment(g manifest.Segment) manifest.Object {
	w.t.Helper()
	f, err := w.Node.Ledger().OpenSegment(ledger.SegmentPart{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq, Bytes: g.Bytes,
		Root: g.Root})
	if err != nil {
		w.t.Fatal(err)
	}
	defer f.Close()
	src, err := segfile.NewFileSource(f.Name(), f)
	if err != nil {
		w.t.Fatal(err)
	}
	r, err := segfile.Open(src)
	if err != nil {
		w.t.Fatal(err)
	}
	o, _, err := objstore.NewUploader(w.Store, objstore.UploaderOptions{}).Upload(context.Background(), objstore.SegmentFile{Bytes: f,
		Size: int64(f.Bytes), SegmentMetadata: objstore.SegmentMetadata{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq,
			Entries: g.Entries, Root: g.Root, MetaOffset: int64(r.MetaOffset()), MinKey: g.MinKey, MaxKey: g.MaxKey}})
	if err != nil {
		w.t.Fatal(err)
	}
	return manifest.Object{Name: o.Name, Bytes: uint64(o.Bytes), SHA256: merkle.Hash(o.SHA256),
		MetaOffset: uint64(o.MetaOffset)}
}
