package regions

import (
	"encoding/json"
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// awaitRegion waits until the node's status for a region satisfies wanted.
func awaitRegion(p *e2e.Peer, name string, wanted func(client.Region) bool) {
	p.T.Helper()
	e2e.Eventually(p.T, func() string {
		var s struct{ Regions client.Regions }
		err := p.GetJSON("/cluster/status", &s)
		for _, r := range s.Regions.List {
			if r.Name == name && wanted(r) {
				return ""
			}
		}
		statusJSON, _ := json.Marshal(s)
		return fmt.Sprintf("node %d reports %s, %v", p.ID, statusJSON, err)
	})
}

func upToDate(r client.Region) bool { return r.Lag != nil && *r.Lag == client.RegionLag{} }

// TestLagOfARegion tracks the lag of a remote replica through a partition and a leader change.
func TestLagOfARegion(t *testing.T) {
	t.Parallel()
	w := e2e.FormMultiRegion(t, e2e.SmallFiles(), e2e.Site{Name: "eu", Nodes: 2}, e2e.Site{Name: "us", Nodes: 1})
	w.SetLink("eu", "us", e2e.WanLink(80*time.Millisecond))
	first := w.Leader()
	next := w.Except(first)[0]
	shows := func(code int, command, want string) {
		t.Helper()
		e2e.Eventually(t, func() string {
			got, out, stderr := e2e.Run(t, nil, "scribe", command, "--endpoint", next.Addr)
			if got != code || !regexp.MustCompile(want).MatchString(out) {
				return fmt.Sprintf("scribe %s: exit %d, want %d and %s\n%s%s", command, got, code, want, out, stderr)
			}
			t.Logf("scribe %s\n%s", command, out)
			return ""
		})
	}
	first.Put("k", "v")
	awaitRegion(next, "us", func(r client.Region) bool { return upToDate(r) && r.Checkpoint != nil && r.Link.RoundTripSeconds > 0 })
	shows(0, "status", `(?s)NODE +REGION.*\n3 +us +learner.*region eu holds a majority of the votes \(2 of 2\)`)
	shows(0, "members", `\n3 +us +learner`)

	w.SetLinksOf("us", e2e.Condition{Cut: true})
	first.Put("k", string(e2e.Noise(100<<10, "missed")))
	first.Transfer(next)
	awaitRegion(next, "us", func(r client.Region) bool {
		return r.Heard == 0 && r.Lag != nil && !r.Lag.AtLeast && r.Lag.Bytes/(10<<10) == 10 && r.Lag.Seconds > 2 && r.Checkpoint.AgeSeconds > 2
	})
	shows(0, "region", `\nus +0 +0 of 1 +\d+ +10\S+ KiB .* silent for`)
	shows(1, "doctor", `(?s)region us has been silent.*it lacks.*node 3: it is running.*NOTICE.*holds a majority`)
	if got := next.MustMetric("scribe_region_lag_bytes", `peer_region="us"`); got < 100<<10 {
		t.Errorf("the lag metric is %v bytes", got)
	}
	next.AwaitLine("region eu holds a majority")
	w.Links.Heal()
	awaitRegion(next, "us", upToDate)
}

// TestPreferredRegion checks that leadership moves to the second preferred region while the first
// is down, moves back, and stays where an operator transfers it.
func TestPreferredRegion(t *testing.T) {
	t.Parallel()
	c := e2e.NewCluster(t, e2e.ClusterOptions{Env: append(e2e.SmallFiles(), "SCRIBE_REGIONS_PREFERRED=eu,us", "SCRIBE_REGIONS_RETURN_AFTER=1s")})
	for i, region := range []string{"asia", "us", "eu"} {
		c.Nodes[i].Args = append(c.Nodes[i].Args, "--region", region)
	}
	asia, eu := c.Nodes[0], c.Nodes[2]
	leads := func(r client.Region) bool { return r.Leads }
	c.StartAll()
	awaitRegion(asia, "eu", leads)
	eu.Stop()
	awaitRegion(asia, "us", leads)
	eu.Start()
	awaitRegion(asia, "eu", leads)
	e2e.Eventually(t, func() string {
		asia.Transfer(asia)
		var s struct{ Regions client.Regions }
		if err := asia.GetJSON("/cluster/status", &s); err != nil || s.Regions.HeldSeconds == 0 {
			return fmt.Sprint("the manual transfer is not pinned: ", err)
		}
		return ""
	})
}
