package node

import (
	"errors"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestOriginIsChosenOnce: a new ledger has the origin that Options say, also when it ends before it has a key. Later it can be left away,
// and no other one is taken.
func TestOriginIsChosenOnce(t *testing.T) {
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
			t.Errorf("its origin is %q", got)
		}
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := open("example.com/other"); !errors.As(err, new(*RefusedError)) {
		t.Errorf("another origin: %v", err)
	}
	if id, err := identity.Read(fsys, "data"); err != nil || id.Level() != identity.LevelSigned {
		t.Errorf("%+v, %v: an older program would take another origin", id, err)
	}

	fsys = vfs.NewMem()
	n, err := open("")
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	if id, err := identity.Read(fsys, "data"); err != nil || id.Level() != 0 || n.ledger.Origin() != "scribe/"+n.LedgerID() {
		t.Errorf("%+v, %v, origin %q", id, err, n.ledger.Origin())
	}
}
