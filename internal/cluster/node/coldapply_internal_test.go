package node

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

var errStoreDown = errors.New("the store is down")

// fakeCold is a minimal object store that can be made unavailable.
type fakeCold struct {
	Held         map[string][]byte
	Down         bool
	DeniesAccess bool
}

func (s *fakeCold) Open(o manifest.Object, meta io.ReaderAt) (segfile.Source, error) {
	return &fakeColdObject{s, o, meta}, nil
}

func (s *fakeCold) Fetch(_ context.Context, o manifest.Object, off, n uint64) (io.ReadCloser, error) {
	if s.Down {
		return nil, errStoreDown
	}
	return io.NopCloser(bytes.NewReader(s.Held[o.Name][off : off+n])), nil
}

type fakeColdObject struct {
	s    *fakeCold
	o    manifest.Object
	meta io.ReaderAt
}

func (x *fakeColdObject) Name() string { return "shelf/" + x.o.Name }
func (x *fakeColdObject) Size() int64  { return int64(x.o.Bytes) }

func (x *fakeColdObject) ReadAt(p []byte, off int64) (int, error) {
	if off >= int64(x.o.MetaOffset) {
		return x.meta.ReadAt(p, off-int64(x.o.MetaOffset))
	}
	if x.s.Down {
		return 0, errStoreDown
	}
	if x.s.DeniesAccess {
		return 0, &objstore.UnavailableError{Object: x.o.Name, Err: objstore.ErrAccessDenied}
	}
	return copy(p, x.s.Held[x.o.Name][off:]), nil
}

func ifSeq(key string, seq uint64) *ledger.Command {
	cmd := put(key, "of its time")
	cmd.Ops[0].Conditions = []ledger.Condition{{Kind: ledger.IfMatch, Seqs: []uint64{seq}}}
	return cmd
}

// TestApplyQueueSkipsToSnapshot checks that queued entries are skipped in favor of a snapshot that
// covers them.
func TestApplyQueueSkipsToSnapshot(t *testing.T) {
	entries := func(index uint64) applyBatch { return applyBatch{entries: []raft.Entry{{Index: index}}} }
	a := applyQueue{batches: []applyBatch{entries(1), entries(2)}}
	if a.hasSnapshot() || a.skipToSnapshot() || len(a.batches) != 2 {
		t.Fatalf("no snapshot in batches %+v", a.batches)
	}
	a.push(applyBatch{install: &raft.Snapshot{Index: 7}, entries: []raft.Entry{{Index: 8}}})
	a.push(entries(9))
	if !a.hasSnapshot() || !a.skipToSnapshot() || len(a.batches) != 2 || a.batches[0].install == nil || a.batches[1].entries[0].Index != 9 {
		t.Fatalf("%+v", a.batches)
	}
}
