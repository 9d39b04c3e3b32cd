package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestRecoverRefusesBesideMajority(t *testing.T) {
	t.Parallel()
	c, _, _ := formLinkedCluster(t)
	crashed := c.Leader()
	crashed.Kill() // the others have yet to elect a leader
	e2e.WantOutput(t, nil, 1, "recover --yes "+crashed.Dir, "still has a leader", fmt.Sprint("scribe leave ", crashed.ID))
	e2e.WantOutput(t, nil, 0, "recover --yes --from-copy "+e2e.CopyDir(t, crashed.Dir))
	crashed.Start()
	c.AwaitReady(c.Nodes...)
	c.AwaitAgreement(c.Nodes...)
}

// awaitOwnerRecord waits until the owner record of c's archive has a text.
func awaitOwnerRecord(c *e2e.Cluster, text string) {
	e2e.Eventually(c.T, func() string {
		record, err := os.ReadFile(filepath.Join(archiveOf(c), "owner"))
		if !strings.Contains(string(record), text) {
			return fmt.Sprintf("the owner record lacks %s: %s, %v", text, record, err)
		}
		return ""
	})
}

// restoreElsewhere kills c, and returns a single node that has restored and taken its archive.
func restoreElsewhere(c *e2e.Cluster) *e2e.Peer {
	for _, p := range c.Nodes {
		p.Kill()
	}
	restored := e2e.FormCluster(c.T, e2e.ClusterOptions{Nodes: 1, Env: c.Opts.Env, Args: []string{"--restore-from", archiveOf(c)}})
	var status struct {
		ClusterID string `json:"cluster_id"`
	}
	testkit.NoError(c.T, restored.Nodes[0].GetJSON("/cluster/status", &status))
	awaitOwnerRecord(c, `"cluster": "`+status.ClusterID)
	return restored.Nodes[0]
}

func declareLost(restored *e2e.Peer) {
	restored.CLI(0, "disaster", "declare-lost", "--yes")
	awaitOwnerRecord(restored.C, "original_lost")
}

func TestDeclarationFencesOriginal(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			t.Parallel()
			c := e2e.FormCluster(t, e2e.ClusterOptions{Nodes: nodes, Env: e2e.SharedDirStore(t)})
			first := c.Nodes[0]
			first.Fill("one")
			awaitPublished(first)
			first.Put("only-old", "acknowledged")
			c.AwaitAgreement(c.Nodes...)
			restored := restoreElsewhere(c)
			declareLost(restored)

			endWrites := offerWrites(c.Nodes...)
			e2e.StartEach(c.Nodes...)
			awaitCondition(t, "fenced_by_recovery", c.Nodes...)
			if n := endWrites(); n > 0 {
				t.Errorf("the original has acknowledged %d writes", n)
			}
			first.Stop()
			first.Start()
			awaitCondition(t, "fenced_by_recovery", first)
			wantFenced(t, first, "/readyz", "/v1/kv/only-old", "/v1/kv/only-old?consistency=stale")

			first.Stop()
			e2e.WantOutput(t, nil, 0, "reconcile --endpoint "+restored.Addr+" --from "+first.Dir, "only-old", "LOST REGION")
			e2e.WantOutput(t, nil, 0, "recover --unfence --yes "+first.Dir, "state file")
			first.Start()
			c.AwaitReady(c.Nodes...)
			c.Leader().Put("after", "x") // although the record still has the declaration
		})
	}
}

// A rehearsal inherits the checklist of a production cluster that was itself restored.
func TestEarlierDeclarationFencesNobody(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{Nodes: 1, Env: e2e.SharedDirStore(t)})
	c.Nodes[0].Fill("one")
	awaitPublished(c.Nodes[0])
	production := restoreElsewhere(c)
	declareLost(production)
	production.Put("k", "v")
	production.Seal()
	awaitPublished(production)
	e2e.WantOutput(t, nil, 0, "inspect --bucket "+archiveOf(c), "level = ")

	rehearsal := restoreElsewhere(production.C)
	production.Start()
	production.AwaitHealthWith("which took it over from this cluster")
	production.Put("k", "w")

	declareLost(rehearsal)
	awaitCondition(t, "fenced_by_recovery", production)
	rehearsal.Put("k", "x")
}

func TestLostTransfersArePaidOnce(t *testing.T) {
	t.Parallel()
	c, survivor, old := formLinkedCluster(t)
	survivor.Kill()
	leader := c.Leader(old...)
	leader.CLI(1, "pay", "t/declined", "shop", "thief", "1", "--min", "0")
	leader.CLI(0, "pay", "t/0", "shop", "a/0", "10", "--data", `{"order":"<7>"}`)
	const hops = 8 // each needs the money of the one before
	for i := range hops {
		leader.CLI(0, "pay", fmt.Sprint("t/", i+1), fmt.Sprint("a/", i), fmt.Sprint("a/", i+1), "10", "--min", "0")
	}
	for _, p := range old {
		p.Kill()
	}
	c.Recover(survivor, "--yes")
	survivor.Start()
	c.AwaitReady(survivor)
	survivor.CLI(0, "pay", "t/later", "bank", "shop", "100")

	dir := t.TempDir()
	report := survivor.CLI(0, "reconcile", "--from", leader.Dir, "--transfers", dir, "--json")
	survivor.CLI(1, "reconcile", "--from", leader.Dir, "--transfers", dir)
	testkit.NoError(t, os.WriteFile(filepath.Join(dir, "report"), []byte(report), 0o600))
	pay := "pay --endpoint " + survivor.Addr + " " + dir
	e2e.WantOutput(t, nil, 1, pay+"/declined-000001.ndjson", "withheld")
	e2e.WantOutput(t, nil, 0, pay+"/pay-000001.ndjson", "applied  t/8")
	e2e.WantOutput(t, nil, 0, pay+"/report", "applied_before  t/8", "skipping 1 transfer")
	survivor.CLI(0, "reconcile", "--from", leader.Dir, "--append", "unchanged", "--yes")

	// Redeliveries get their first outcomes.
	survivor.CLI(0, "pay", "t/0", "shop", "a/0", "10", "--data", `{"order":"<7>"}`)
	survivor.CLI(0, "pay", "t/1", "a/0", "a/1", "10", "--min", "0")
	survivor.CLI(1, "pay", "t/declined", "shop", "thief", "1", "--min", "0")
	survivor.Get("/v1/kv/shop").WantBody("90")
	survivor.Get("/v1/kv/a/8").WantBody("10")
}
