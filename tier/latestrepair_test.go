package tier_test

import (
	"bytes"
	"errors"
	"os"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// corruptLatest flips the lowest bit of the last character of a field's value.
func corruptLatest(c *nodetest.TierCluster, field string) {
	b, object, err := objstore.ReadAll(c.T.Context(), c.Store, objstore.LatestName, 1<<14)
	if err != nil {
		c.T.Fatal(err)
	}
	start := bytes.Index(b, []byte(`"`+field+`":`))
	end := start + bytes.IndexByte(b[start:], ',')
	b[len(bytes.TrimRight(b[:end], `"`))-1] ^= 1

	if _, err := c.Store.Replace(c.T.Context(), objstore.LatestName, objstore.BytesBody(b), object.ETag, objstore.PutOptions{}); err != nil {
		c.T.Fatal(err)
	}
}

// Each field's corruption looks like another fault. The ledger is idle, so no publication is due.
func TestOwnerRepairsLatest(t *testing.T) {
	for name, afterCorruption := range map[string]func(*nodetest.TierCluster){
		"running": func(*nodetest.TierCluster) {}, "restarted": restartAll,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newProduction(t)
			intact := readLatest(c)
			for _, field := range []string{"format", "ledger_id", "tree_size", "root", "manifest", "manifest_bytes", "manifest_sha256", "cluster"} {
				corruptLatest(c, field)
				afterCorruption(c)
				c.Until("the field "+field+" is repaired", func() bool {
					p, err := archive.Read(t.Context(), c.Store)
					return err == nil && p.State.TreeSize == intact.TreeSize && p.Owner.Cluster == intact.Owner.Cluster
				})
			}

			writeMore(c)
			publishAll(c)
			c.CheckAll()
		})
	}
}

func TestSecondClusterLeavesCorruptLatest(t *testing.T) {
	forEachSecondCluster(t, func(t *testing.T, production, second *nodetest.TierCluster) {
		for range 80 {
			production.Tick(1)
			second.Tick(1)
		}
		corruptLatest(production, "tree_size")

		second.Tick(200)
		if _, err := archive.ReadLatest(t.Context(), production.Store); err == nil {
			t.Error("a cluster that does not own the store has written latest")
		}
	})
}

// A pointer that cannot be parsed has lost its version, so the repaired one starts again at 1.
func TestCopyContinuesAfterRepairOfLatest(t *testing.T) {
	c := newProduction(t)
	writeMore(c)
	publishAll(c)
	target := objstore.NewMem(objstore.MemOptions{})
	copyArchive := func(from, to objstore.Store) error {
		scratch := func() (archive.Scratch, error) { return os.CreateTemp(t.TempDir(), "") }
		_, err := archive.Copy(t.Context(), from, to, archive.CopyOptions{Scratch: scratch})
		return err
	}
	testkit.NoError(t, copyArchive(c.Store, target))

	object, err := c.Store.Head(t.Context(), objstore.LatestName)
	testkit.NoError(t, err)
	_, err = c.Store.Replace(t.Context(), objstore.LatestName, objstore.BytesBody([]byte("garbage")), object.ETag, objstore.PutOptions{})
	testkit.NoError(t, err)
	writeMore(c)
	publishAll(c)

	if err := copyArchive(target, c.Store); !errors.Is(err, archive.ErrBehind) {
		t.Errorf("source and target swapped: %v", err)
	}
	testkit.NoError(t, copyArchive(c.Store, target))
}
