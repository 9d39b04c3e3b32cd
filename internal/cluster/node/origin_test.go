package node

import (
	"errors"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestOriginIsPermanent checks that a new ledger gets the configured origin, even if the node stops
// before it has a signing key. Later starts may omit the origin but cannot change it.
func TestOriginIsPermanent(t *testing.T) {
	fsys := vfs.NewMem()
	open := func(origin string) (*Node, error) {
		o := testOptions(fsys)
		o.Ledger.Origin, o.Manual = origin, true
		return Open(o)
	}
	for _, origin := range []string{"example.com/ledger", "", "example.com/ledger", "example.com/ledger/1f3a0000"} {
		n, err := open(origin)
		if err != nil {
			t.Fatal(err)
		}
		if got := n.ledger.Origin(); got != "example.com/ledger" {
			t.Errorf("origin is %q", got)
		}
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := open("example.com/other"); !errors.As(err, new(*identity.RefusedError)) {
		t.Errorf("Open with a different origin: %v", err)
	}
	if id, err := identity.Read(fsys, "data"); err != nil || id.Level() != identity.Level {
		t.Errorf("%+v, %v: an older version could open the directory and use a different origin", id, err)
	}

	fsys = vfs.NewMem()
	n, err := open("")
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	if id, err := identity.Read(fsys, "data"); err != nil || id.Origin != "" || n.ledger.Origin() != "scribe/"+n.LedgerID() {
		t.Errorf("%+v, %v, origin %q", id, err, n.ledger.Origin())
	}
}
