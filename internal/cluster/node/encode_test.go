package node

import (
	"context"
	"crypto/sha256"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/writeplan"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// encode returns the proposal of one command, for tests that submit it later.
func (s *submitter) encode(ctx context.Context, cmd *ledger.Command, indexes *index.Table) (*proposal, error) {
	a := &writeAttempt{plan: writeplan.Plan{Writes: []writeplan.Write{{Cmd: cmd}}}}
	if s.prepareChain(ctx, a, indexes) == 0 {
		return nil, a.failure
	}
	return s.newProposal(a.prepared[0], a.lookups[0], indexes)
}

// TestChainOverColdKeys checks that each command of a chain gets its own lookups and subjects.
func TestChainOverColdKeys(t *testing.T) {
	disk, store := vfs.NewMem(), &fakeCold{Held: map[string][]byte{}}
	opts := testOptions(disk)
	opts.KeyStore, opts.Heartbeat = keyStoreOn(t, newObjects(), "a"), time.Millisecond
	opts.Ledger.Cold, opts.Ledger.BlockCacheBytes = store, -1
	n := openNode(t, opts)
	writeFor(t, n, "alice", "secret")
	plain, err := n.Write(t.Context(), put("plain", "v"))
	testkit.NoError(t, err)
	_, err = n.Seal(t.Context())
	testkit.NoError(t, err)

	g := n.ledger.Untiered()[0]
	id := tlog.SegmentID(g.FirstSeq, g.LastSeq)
	data, err := vfs.ReadFile(disk, "data/segments/"+id+".seg", 1<<30)
	testkit.NoError(t, err)
	file, err := segfile.Open(segfile.NewBytesSource(id, data))
	testkit.NoError(t, err)
	store.Held[id] = data
	o := manifest.Object{Name: id, Bytes: uint64(len(data)), SHA256: sha256.Sum256(data), MetaOffset: file.MetaOffset()}
	_, err = n.submitter.submit(t.Context(), newProposal(ledger.TieredCommand(g, o).Data))
	testkit.NoError(t, err)
	testkit.Await(t, "the eviction", func() bool { return n.ledger.Evict(t.Context(), id) == nil })

	r := n.WriteAll(t.Context(), []*ledger.Command{ifSeq("absent", plain.FirstSeq), ifSeq("plain", plain.FirstSeq), put("secret", "value of secret")})
	if r[0].Err == nil || r[1].Err != nil || r[1].Receipt.Inherited || !r[2].Receipt.Inherited {
		t.Errorf("the results are %+v", r)
	}
	wantValue(t, n, "secret", nil)
}
