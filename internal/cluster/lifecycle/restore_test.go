package lifecycle

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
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
