package embedded

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/test/olddata"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestOpenRaisesOlderDirectoryToFloor(t *testing.T) {
	set := olddata.Set{Level: 0, Members: 1}.Unpack(t)
	dir := filepath.Join(set, "node-1")
	testkit.NoError(t, os.Rename(filepath.Join(set, "store"), config.ColdDir(dir)))
	c, err := Open(dir)
	testkit.NoError(t, err)
	defer c.Close()
	if status, err := c.Status(t.Context()); err != nil || status.Level != identity.Floor {
		t.Fatalf("got %+v, %v", status, err)
	}
	if v, err := c.Get(t.Context(), "once/5", client.GetOptions{}); err != nil || string(v.Data) != "once" || v.Proven.Guarantee != client.Current {
		t.Errorf("got %+v, %v", v, err)
	}
}
