package embedded

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestEraseWithMasterKeyFile(t *testing.T) {
	dir, master := filepath.Join(t.TempDir(), "ledger"), filepath.Join(t.TempDir(), "master.key")
	testkit.NoError(t, os.WriteFile(master, []byte("c2hvcnQ=\n"), 0o600))
	if _, err := Open(dir, WithMasterKeyFile(master)); err == nil || !strings.Contains(err.Error(), "a master key has 32") {
		t.Fatalf("open with a short key: %v", err)
	}
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the directory was created: %v", err)
	}

	testkit.NoError(t, os.WriteFile(master, []byte(strings.Repeat("A", 43)+"=\r\n"), 0o600))
	c := mustOpen(t, dir, WithMasterKeyFile(master))
	for _, name := range []string{"alice", "bob"} {
		_, err := c.Put(t.Context(), name, []byte("secret"), client.PutOptions{Subject: name})
		testkit.NoError(t, err)
	}
	_, err := c.Erase(t.Context(), client.Subject{Name: "alice"})
	testkit.NoError(t, errors.Join(err, c.Close()))

	c = mustOpen(t, dir, WithMasterKeyFile(master))
	wantValue(t, c, "bob", "secret")
	if _, err := c.Get(t.Context(), "alice", client.GetOptions{}); !client.IsCode(err, client.CodeErased) {
		t.Errorf("get of an erased value: %v", err)
	}
}
