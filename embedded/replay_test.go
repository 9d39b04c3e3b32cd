package embedded

import (
	"bytes"
	"errors"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestOnlyTheNewestListReleasesValues(t *testing.T) {
	s, ctx := newBackupSite(t), t.Context()
	saveList := func() *client.ErasureList {
		var text bytes.Buffer
		testkit.NoError(t, s.WriteErasureList(ctx, &text, client.ErasureListOptions{}))
		list, err := client.ReadErasureList(&text)
		testkit.NoError(t, err)
		return list
	}
	s.write("ann", "bob", "cy")
	older := saveList()
	s.erase("cy")
	s.backUp(BackupOptions{})
	s.erase("ann")
	newest := saveList()

	dir := t.TempDir()
	_, err := Restore(ctx, s.dest, dir, RestoreOptions{})
	testkit.NoError(t, err)
	c := mustOpen(t, dir, WithMasterKeyFile(s.master))

	if _, err := c.ReplayErasures(ctx, older, client.ReplayOptions{}); !errors.Is(err, client.ErrIncompleteList) {
		t.Fatalf("replay of the older list: %v", err)
	}
	_, err = c.Get(ctx, "ann", client.GetOptions{})
	wantError(t, err, "withheld")

	_, err = c.ReplayErasures(ctx, newest, client.ReplayOptions{})
	testkit.NoError(t, err)
	wantValue(t, c, "bob", "of bob")
	if _, err := c.Get(ctx, "ann", client.GetOptions{}); !client.IsCode(err, client.CodeErased) {
		t.Errorf("get of the erased value: %v", err)
	}
}
