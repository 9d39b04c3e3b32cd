package backup

import (
	"crypto/sha256"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

func TestPruneKeepsUsedAndRecentWindowParts(t *testing.T) {
	now := time.Unix(1e9, 0)
	store := objstore.NewMem(objstore.MemOptions{Now: func() time.Time { return now }})
	put := func(name string, content []byte) string {
		_, err := store.Put(t.Context(), name, objstore.BytesBody(content), objstore.PutOptions{})
		testkit.NoError(t, err)
		return name
	}
	putPart := func(content []byte) string {
		return put(archive.WindowPart{SHA256: sha256.Sum256(content)}.Name(), content)
	}
	split, parts, err := archive.SplitWindow(manifest.EncodeKeyedWrites([]*manifest.KeyedWrite{{Key: "head"}, {Key: "part"}}))
	testkit.NoError(t, err)
	isKept := map[string]bool{putPart(parts[0]): true, putPart([]byte("dropped")): false}
	now = now.Add(2 * time.Hour)
	isKept[putPart([]byte("of a backup in progress"))] = true
	state := (&manifest.State{ClusterID: "ledger", SealPoint: manifest.SealPoint{Idempotency: split}}).Encode()
	published := &archive.Published{Name: put(objstore.ManifestName(1, sha256.Sum256(state)), state)}

	_, err = pruneWindows(t.Context(), store, published, time.Hour)
	testkit.NoError(t, err)
	for name, want := range isKept {
		if _, err := store.Head(t.Context(), name); (err == nil) != want {
			t.Errorf("%s: %v", name, err)
		}
	}
}
