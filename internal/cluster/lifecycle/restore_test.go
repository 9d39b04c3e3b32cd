package lifecycle

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/storage/readonly/buckettest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

const someCluster = "0123456789abcdef0123456789abcdef"

// downStore fails its reads while isDown is set.
type downStore struct {
	objstore.Store
	isDown bool
}

func (s *downStore) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	if s.isDown {
		return nil, &objstore.Error{Op: "get", Key: key, Temporary: true, Err: errors.New("slow down")}
	}
	return s.Store.Get(ctx, key, off, n)
}

// A restored node restarts with the same --restore-from flag whether or not the store responds,
// unless the archive belongs to another ledger.
func TestCheckRestored(t *testing.T) {
	fsys := vfs.NewMem()
	if err := fsys.MkdirAll("data"); err != nil {
		t.Fatal(err)
	}
	record := `{"format":1,"node_id":1,"cluster_id":"` + someCluster + `","instance":"01","founding_members":[]}`
	if err := vfs.WriteFileAtomic(fsys, "data", "IDENTITY", []byte(record)); err != nil {
		t.Fatal(err)
	}
	other := strings.Repeat("f", 32)
	for ledger, rejected := range map[string]bool{"": false, someCluster: false, other: true} {
		store := &downStore{Store: objstore.NewMem(objstore.MemOptions{})}
		if ledger != "" {
			if err := archive.Claim(t.Context(), store, archive.Identity{LedgerID: ledger, Origin: "scribe/" + ledger}); err != nil {
				t.Fatal(err)
			}
		}
		err := checkRestored(fsys, "data", store)
		if errors.As(err, new(*identity.RefusedError)) != rejected || err != nil && !strings.Contains(err.Error(), other) {
			t.Errorf("ledger %q: %v", ledger, err)
		}
		store.isDown = true
		if err := checkRestored(fsys, "data", store); err != nil {
			t.Errorf("ledger %q, with the store away: %v", ledger, err)
		}
	}
}

// A plainHost opens a node that has no network and is never stepped.
type plainHost struct {
	t    *testing.T
	node *node.Node
}

func (h *plainHost) AccessArchive(step func(context.Context) error) error { return step(h.t.Context()) }
func (h *plainHost) Enter(Entry, *node.Options) error                     { return nil }
func (h *plainHost) CloseNode(Stop)                                       {}

func (h *plainHost) OpenNode(opts *node.Options, _ bool) (_ *node.Node, err error) {
	h.node, err = node.Open(*opts)
	return h.node, err
}

// The segments stay in the source, so the node still reads that while it opens.
func TestRestoringNodeContinuesAfterSweep(t *testing.T) {
	buckettest.SweepAtEveryRead(t, func(t *testing.T, s objstore.Store, first *archive.Published) {
		c, err := config.Load(nil, nil, os.ReadFile)
		testkit.NoError(t, err)
		c.Node.DataDir, c.Archive.RestoreFrom = "data", s.Name()
		disk, host := vfs.NewMem(), &plainHost{t: t}
		testkit.NoError(t, disk.MkdirAll("data"))
		p, err := Begin(Options{Host: host, FS: disk, Config: &c})
		testkit.NoError(t, err)

		ranges := objstore.NewRanges(s, objstore.RangesOptions{})
		defer ranges.Close()
		opts := node.Options{FS: disk, Dir: "data", NodeID: 1, Manual: true, Tier: &tier.Options{Store: s, Ranges: ranges}}
		opts.WAL.FileBytes = 1 << 20
		testkit.NoError(t, p.Start(opts))
		defer host.node.Close()

		size := host.node.Ledger().NextSeq()
		if size != p.nodeOpts.Restore.State.TreeSize || size < first.State.TreeSize {
			t.Errorf("the node has %d entries, and the publication %d", size, p.nodeOpts.Restore.State.TreeSize)
		}
	})
}
