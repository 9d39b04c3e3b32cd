//go:build sql

package sql

import (
	"fmt"
	"math/big"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/postgres"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// recordTotals records the total of the accounts at the commit of each change.
const recordTotals = `
CREATE TABLE totals (total numeric);
CREATE FUNCTION record_total() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  INSERT INTO totals SELECT sum(json::numeric) FROM ledger WHERE key LIKE 'shop/accounts/%';
  RETURN NULL;
END $$;
CREATE CONSTRAINT TRIGGER totals AFTER INSERT OR UPDATE ON ledger INITIALLY DEFERRED
  FOR EACH ROW WHEN (new.key LIKE 'shop/accounts/%') EXECUTE FUNCTION record_total();`

func TestPostgresCopyBalancesThroughKills(t *testing.T) {
	t.Parallel()
	const rounds, transfers = 4, 60
	ctx, dir := t.Context(), t.TempDir()
	var db postgres.Server
	t.Cleanup(db.Stop)
	testkit.NoError(t, db.Start(ctx, e2e.FreePorts(t, 1)[0], ""))
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: []string{"SCRIBE_ERASURE_DIR=" + t.TempDir(), e2e.NewMasterKeyFile(t).Env()}})
	e2e.AwaitSigningKey(t, c.Nodes...)
	verifier := e2e.SaveText(t, filepath.Join(dir, "ledger.key"), c.Nodes[0].VerifierKey())
	keys := e2e.Protect(t, e2e.ProcessesOf(c.Nodes)...)
	keys.Add("shop", "--tenant", "shop")
	leader := c.Leader()
	urls := []string{leader.URL("")}
	for _, p := range c.Except(leader) {
		urls = append(urls, p.URL(""))
	}
	shop, err := client.New(urls, client.Options{Key: keys.Secret("shop")})
	testkit.NoError(t, err)
	defer shop.Close()
	write := func(ops ...client.BatchOp) {
		t.Helper()
		_, err := shop.Batch(ctx, ops, "")
		testkit.NoError(t, err)
	}
	var output e2e.Output
	follow := func() (kill func()) {
		cmd := exec.CommandContext(ctx, python(t), inRepository(t, "examples/postgres/follow.py"), strings.Join(urls, ","), verifier, db.URL,
			"--access-key-file", keys.File("shop"))
		cmd.Dir, cmd.Stderr = dir, &output
		testkit.NoError(t, cmd.Start())
		return func() { cmd.Process.Kill(); cmd.Wait() }
	}
	await := func(query, want string) {
		t.Helper()
		e2e.Eventually(t, func() string {
			if got, err := db.Query(ctx, query); got != want {
				return fmt.Sprintf("%s: got %q (%v), want %q; the follower wrote: %s", query, got, err, want, &output)
			}
			return ""
		})
	}
	write(client.BatchOp{Op: client.OpPut, Key: "shop/ann", Value: []byte(`"Ann"`), Subject: "ann"},
		client.BatchOp{Op: client.OpPut, Key: "shop/gone", Value: []byte(`"\u0000"`)},
		client.BatchOp{Op: client.OpPut, Key: "shop/\x00" + string(e2e.Noise(4000, "key")), Value: []byte("\xff\x00")})
	kill := follow()
	defer func() { kill() }()
	await("SELECT count(value), max(json::text) FROM ledger", `3|"Ann"`)
	_, err = db.Query(ctx, recordTotals)
	testkit.NoError(t, err)
	for round := range rounds {
		for i := range transfers {
			write(client.BatchOp{Op: client.OpAdd, Key: fmt.Sprint("shop/accounts/", i%7), Amount: big.NewInt(-5)},
				client.BatchOp{Op: client.OpAdd, Key: "shop/accounts/till", Amount: big.NewInt(5)})
			if i == 0 { // Each kill must hit a follower that is at work.
				await("SELECT count(*) FROM totals", fmt.Sprint(2*(round*transfers+1)))
			}
		}
		if round == 1 {
			leader.Kill()
			continue
		}
		if kill(); round == 0 {
			keys.MustRun("erase", "ann", "--tenant", "shop", "--yes")
		}
		kill = follow()
	}
	write(client.BatchOp{Op: client.OpDelete, Key: "shop/gone"})
	await("SELECT key, json, value IS NULL FROM ledger WHERE key ~ '^shop/(accounts/till|ann|gone)' ORDER BY key",
		fmt.Sprintf("shop/accounts/till|%d|f\nshop/ann||t", 5*rounds*transfers))
	await("SELECT count(*), max(abs(total)) FROM totals", fmt.Sprintf("%d|0", 2*rounds*transfers))

	const bobsRows = "SELECT key, json FROM ledger WHERE key LIKE 'shop/bob/%' ORDER BY key"
	write(client.BatchOp{Op: client.OpPut, Key: "shop/bob/1", Value: []byte("1"), Subject: "bob"})
	await(bobsRows, "shop/bob/1|1")
	old, err := shop.Get(ctx, "shop/bob/1", client.GetOptions{})
	testkit.NoError(t, err)
	expiry := fmt.Sprintf(`{"subject_id":%q,"erased_through":%d}`, old.SubjectID, erasure.Status{}.ExpiredThrough(0).Erased)
	keys.Nodes = e2e.ProcessesOf(c.Except(leader))
	keys.MustRun("erase", "--yes", "--replay", e2e.SaveText(t, filepath.Join(dir, "expiry.json"), expiry))
	write(client.BatchOp{Op: client.OpPut, Key: "shop/bob/2", Value: []byte("2"), Subject: "bob"})
	await(bobsRows, "shop/bob/1|\nshop/bob/2|2")
}
