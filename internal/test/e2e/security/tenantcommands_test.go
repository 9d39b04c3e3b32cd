package security

import (
	"os"
	"path/filepath"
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
	as("alice", 0, "put clinic/d shared --subject di")
	for _, name := range []string{"shop", "clinic"} {
		as("alice", 0, "put "+name+"/0 shared --subject ann") // before the tenant exists
		k.Add(name, "--tenant", name, "--append-only", "--allow-adds", "--manage-subjects")
		as(name, 0, "put "+name+"/1 own --subject ann")
		as("alice", 0, "put "+name+"/c backend --subject cy")
	}
	as("alice", 0, "key list", "tenant shop, append-only, allows adds, manages subjects")
	as("alice", 0, "subject show ann", "1 value of the same name in the tenant clinic")
	as("shop", 0, "erase ann --yes --json", `"count":0,"complete":true`, `"key":"shop/0","command":"scribe erase --id `)
	as("alice", 0, "erase ann --yes --tenant shop", "not erased: a subject of the same name without a tenant has 1 value,")
	as("shop", 0, "put shop/2 own --subject bob")
	as("alice", 1, "erase bob", "nothing was erased", "has 1 value", "scribe erase bob --tenant shop")
	edited := filepath.Join(t.TempDir(), "edited.ndjson")
	if err := os.WriteFile(edited, []byte(`{"key":"shop/3","value":"added","subject":"bob"}`+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	as("alice", 0, "import "+edited, "1 added")
	as("alice", 0, "erase bob --yes", "the subject of this name in the tenant shop")
	as("alice", 0, "delete shop/3")
	as("alice", 0, "import --dry-run "+edited, "1 skipped as erased")
	as("alice", 1, "erase cy --yes", "nothing was erased", "scribe erase cy --tenant clinic", "scribe erase cy --tenant shop")
	as("alice", 1, "erase cy --all-prefixes", "1 value in the tenant clinic, and 1 value in the tenant shop; nothing was changed")
	as("alice", 0, "put staff/c backend --subject cy")
	as("alice", 1, "erase cy --yes", "nothing was erased", "in the tenants clinic, shop", "--all-prefixes")
	as("alice", 1, "key add other --tenant other --prefix sh --partial-prefix", `overlaps the prefix "shop/" of the tenant shop`)
	as("alice", 1, "erase ann --yes", "clinic/ (clinic), shop/ (shop)", "--all-prefixes")
	as("alice", 0, "put shop/d backend --subject di")
	as("alice", 1, "erase di --yes", "clinic/ (clinic), shop/ (shop)", "--all-prefixes")
	as("shop", 0, "get shop/0", "shared")
	as("alice", 0, "erase ann --yes --all-prefixes", "scribe erase ann --tenant clinic")
	as("clinic", 0, "get clinic/1", "own")
	as("alice", 0, "erase ann --yes --tenant clinic")
	as("clinic", 1, "get clinic/1", "erased")
	for _, put := range []string{"shop/e plain --no-subject", "shop/e backend --subject eve", "staff/e backend --subject eve"} {
		as("alice", 0, "put "+put)
	}
	as("alice", 1, "erase eve --yes", "--accept-plaintext", "1 version in plaintext", "key shop/e")
	as("alice", 0, "put clinic/f plain --no-subject")
	as("alice", 0, "put clinic/f backend --subject cy")
	as("shop", 0, "subject hold cy")
	as("alice", 1, "erase cy --yes --all-prefixes", "legal hold", "in the tenant shop")
	as("clinic", 0, "get clinic/c", "backend")
	as("shop", 0, "subject release cy")
	for range 2 {
		as("alice", 0, "erase cy --yes --all-prefixes --accept-plaintext", "this name in the tenant clinic", "this name in the tenant shop", "key clinic/f")
	}
	for _, key := range []string{"shop/c", "clinic/c", "staff/c"} {
		as("alice", 1, "get "+key, "erased")
	}
	as("alice", 0, "key revoke clinic")
	as("alice", 1, "erase di --yes", "clinic/ (clinic), shop/ (shop)")
}
