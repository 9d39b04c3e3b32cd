package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// The entry that records a segment's tree is in a later segment, so such an archive can prove no balance.
func TestBooksOfAnArchiveWithOneSegment(t *testing.T) {
	dir := t.TempDir()
	store, err := objstore.NewDir(vfs.NewOS(), dir, objstore.DirOptions{})
	testkit.NoError(t, err)
	server := nodetest.Start(t, nodetest.ServerOptions{Archive: store})
	testkit.NoError(t, server.Node.ConfirmUpgrade(t.Context()))

	cli := &testCLI{t: t, env: map[string]string{endpointEnv: server.URL}, fs: vfs.NewOS(), warns: true}
	m := &marketplace{t: t, c: server.Client, cli: cli,
		rules: client.AccountRules{Records: "t/", Accounts: []client.AccountLine{{Prefix: "w/", Unit: "EUR"}}}}
	for _, line := range []string{"put w/ann 1000", "put w/gone 7", "del w/gone"} {
		cli.mustRun(strings.Fields(line)...)
	}
	m.setRules()
	cli.mustRun("pay", "t/1", "w/ann", "w/shop", "100")
	from := " --from-time " + m.now()
	cli.mustRun("pay", "t/2", "w/ann", "w/shop", "70")
	m.trust = " --verifier-key " + strings.TrimSpace(cli.mustRun("checkpoint", "--verifier-key"))

	check := func() {
		t.Helper()
		cli.mustRun("tier")
		m.check("books --bucket "+dir, exitOK, "1000 -170 0 0 830 EUR w/ann", "total of 2 accounts and 2 transfers OK")
		m.check("books --bucket "+dir+from, exitOK, "900 -70 0 0 830 EUR w/ann 100 0 70 0 170 EUR w/shop")
		m.check("books --accounts w/ --records t/ --bucket "+dir, exitFailure, "w/gone: it changes by -7", "3 findings")
	}
	cli.mustRun("seal")
	check()

	for i := range 3 {
		cli.mustRun("put", fmt.Sprint("other/", i), "1")
		cli.mustRun("seal")
	}
	_, err = server.Node.Compact(t.Context(), true)
	testkit.NoError(t, err)
	check()
}
