package audit

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"os"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/readonly/buckettest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// testLedger is a ledger with a key, and its archive.
type testLedger struct {
	*buckettest.Writer
	t   testing.TB
	key *sign.Key
}

func newLedger(t testing.TB) *testLedger {
	return newLedgerIn(t, objstore.NewMem(objstore.MemOptions{}))
}

func newLedgerIn(t testing.TB, store objstore.Store) *testLedger {
	return &testLedger{Writer: buckettest.New(t, store, buckettest.Options{}), t: t}
}

// publish publishes all entries, and signs the checkpoint.
func (l *testLedger) publish() {
	l.t.Helper()
	p := l.Publish()
	put(l.t, l.Store, objstore.CheckpointNameAt(p.Checkpoint.Size), []byte(l.sign(p.Checkpoint.Size)))
}

// sign returns the signed checkpoint of the first size entries.
func (l *testLedger) sign(size uint64) string {
	l.t.Helper()
	root, err := l.Node.Ledger().RootAt(size)
	testkit.NoError(l.t, err)
	origin := "scribe/" + l.Node.Ledger().Candidate().ClusterID
	if l.key == nil {
		l.key, err = sign.NewKey(origin, rand.NewChaCha8([32]byte{1}))
		testkit.NoError(l.t, err)
	}
	c := checkpoint(origin, size, root)
	note, err := sign.Checkpoint(&c, l.key)
	testkit.NoError(l.t, err)
	return note
}

// directory is what the data directory of a node has of the segments, and a checkpoint of the first
// size entries.
func (l *testLedger) directory(size uint64) vfs.FS {
	l.t.Helper()
	fs := vfs.NewMem()
	testkit.NoError(l.t, fs.MkdirAll("d/segments"))
	note := l.sign(size)
	state := l.Node.Ledger().Candidate()
	c, err := sign.Open(note, l.key.Verifier())
	testkit.NoError(l.t, err)
	signing := &sign.State{Cluster: state.ClusterID, Origin: l.key.Origin(), Keys: []sign.Public{{Verifier: l.key.Verifier()}}, Changes: 1,
		Newest: sign.Signed{Checkpoint: c, Note: note}}
	state, err = state.WithSetting(signingSetting, signing.Encode())
	testkit.NoError(l.t, err)
	for _, g := range state.Segments {
		f, err := l.Node.Ledger().OpenSegment(segmentPart(&g))
		testkit.NoError(l.t, err)
		b := make([]byte, g.Bytes)
		_, err = f.ReadAt(b, 0)
		testkit.NoError(l.t, err)
		testkit.NoError(l.t, f.Close())
		testkit.NoError(l.t, vfs.WriteFileAtomic(fs, "d/segments", segmentName(&g), b))
	}
	testkit.NoError(l.t, vfs.WriteFileAtomic(fs, "d", "MANIFEST", state.Encode()))
	return fs
}

// audit audits the archive and checks that the state round-trips through its encoding.
func (l *testLedger) audit(was *State, o Options) (*Report, *State) {
	l.t.Helper()
	b, err := OpenBucket(l.t.Context(), l.Store)
	testkit.NoError(l.t, err)
	defer b.Close()
	o.Keys = []string{l.key.Verifier()}
	return auditCopy(l.t, was, o, b)
}

func auditCopy(t testing.TB, was *State, o Options, c Copy) (*Report, *State) {
	t.Helper()
	if o.Scratch == nil {
		o.Scratch = scratchIn(t)
	}
	var saved *State
	o.Save = func(s *State) error {
		text := s.Encode()
		again, err := DecodeState(text)
		if err != nil || !bytes.Equal(again.Encode(), text) {
			t.Errorf("a state is read back as another one: %s, %v", text, err)
		}
		if len(text) > 8<<10+512*len(s.findings) {
			t.Errorf("a state of %d bytes", len(text))
		}
		saved = again
		return nil
	}
	r, err := New(was, o).Copy(t.Context(), c)
	testkit.NoError(t, err)
	return r, saved
}

// scratchIn returns a function that creates temporary files.
func scratchIn(t testing.TB) func() (Scratch, error) {
	return func() (Scratch, error) {
		f, err := os.CreateTemp(t.TempDir(), "")
		return f, err
	}
}

// put stores an object, replacing any existing one.
func put(t testing.TB, store objstore.Store, key string, data []byte) {
	t.Helper()
	testkit.NoError(t, store.Delete(context.Background(), key))
	_, err := store.Put(context.Background(), key, objstore.BytesBody(data), objstore.PutOptions{})
	testkit.NoError(t, err)
}

func get(t testing.TB, store objstore.Store, key string) []byte {
	t.Helper()
	r, err := store.Get(context.Background(), key, 0, objstore.Rest)
	testkit.NoError(t, err)
	defer r.Close()
	b, err := io.ReadAll(r)
	testkit.NoError(t, err)
	return b
}

func requireClean(t testing.TB, r *Report) {
	t.Helper()
	for i := range r.Findings {
		t.Errorf("%s: %v", r.Findings[i].Kind, &r.Findings[i])
	}
}
