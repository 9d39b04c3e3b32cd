package security

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestEraseStaysWithinATenant(t *testing.T) {
	t.Parallel()
	s := e2e.Start(t, e2e.Options{Env: []string{e2e.NewMasterKeyFile(t).Env()}})
	k := e2e.Protect(t, s)
	as := func(name string, status int, command string, texts ...string) {
		t.Helper()
		e2e.WantOutput(t, []string{"SCRIBE_ENDPOINT=" + s.URL(""), "SCRIBE_KEY_FROM=" + k.File(name)}, status, command, texts...)
	}
	for _, name := range []string{"shop", "clinic"} {
		k.Add(name, "--tenant", name, "--append-only", "--manage-subjects")
		as(name, 0, "put "+name+"/1 own --subject ann")
		as("alice", 0, "put "+name+"/0 shared --subject ann")
	}
	as("alice", 0, "key list", "tenant shop, append-only, manages subjects")
	as("shop", 0, "erase ann --yes --json", `"count":0,"complete":true`)
	as("alice", 1, "erase ann --yes", "clinic/ (clinic), shop/ (shop)", "--all-prefixes")
	as("shop", 0, "get shop/0", "shared")
	as("alice", 0, "erase ann --yes --all-prefixes")
	as("clinic", 0, "get clinic/1", "own")
	as("alice", 0, "erase ann --yes --tenant clinic")
	as("clinic", 1, "get clinic/1", "erased")
}
