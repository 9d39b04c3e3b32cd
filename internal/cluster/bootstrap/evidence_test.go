package bootstrap

import (
	"strings"
	"testing"
)

func TestEvaluate(t *testing.T) {
	member := Member{NodeID: 2, RaftAddr: "b:1", Cluster: "c"}
	empty, away := Store{Name: "dir:/s"}, Store{Name: "dir:/s", Problem: "timeout"}
	claimed := Store{Name: "dir:/s", InUse: true, Ledger: "l"}
	published := Store{Name: "dir:/s", InUse: true, Ledger: "l", Published: true}
	for _, c := range []struct {
		evidence Evidence
		want     Action
		reason   string
	}{
		{Evidence{}, Proceed, ""},
		{Evidence{Store: empty}, Proceed, ""},
		{Evidence{Store: away}, WaitForStore, "timeout"},
		{Evidence{Store: Store{Name: "dir:/s", WasInUse: true}}, WaitForStore, "now empty"},
		{Evidence{Store: claimed}, WaitForRestore, "--restore-from and a backup"},
		{Evidence{Store: published}, WaitForRestore, "--restore-from dir:/s"},
		{Evidence{Store: published, Restores: true}, Proceed, ""},
		{Evidence{Store: claimed, Restores: true}, WaitForStore, "nothing is published"},
		{Evidence{Store: away, Restores: true}, WaitForStore, "timeout"},
		{Evidence{Member: member}, Join, "node 2 at b:1"},
		{Evidence{Member: member, Store: away}, Join, "node 2 at b:1"},
		{Evidence{Member: member, Store: published, Restores: true}, Join, "node 2 at b:1"},
	} {
		if got := Evaluate(c.evidence); got.Action != c.want || !strings.Contains(got.Reason, c.reason) || (got.Reason == "") != (c.reason == "") {
			t.Errorf("Evaluate(%+v) = %+v, want action %d with %q", c.evidence, got, c.want, c.reason)
		}
	}
}
