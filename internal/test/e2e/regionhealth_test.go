package e2e

import (
	"encoding/json"
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

// awaitRegion waits until the node's status for a region satisfies wanted.
func (p *peer) awaitRegion(name string, wanted func(client.Region) bool) {
	p.t.Helper()
	eventually(p.t, func() string {
		var s struct{ Regions client.Regions }
		err := p.getJSON("/cluster/status", &s)
		for _, r := range s.Regions.List {
			if r.Name == name && wanted(r) {
				return ""
			}
		}
		statusJSON, _ := json.Marshal(s)
		return fmt.Sprintf("node %d reports %s, %v", p.id, statusJSON, err)
	})
}

func upToDate(r client.Region) bool { return r.Lag != nil && *r.Lag == client.RegionLag{} }

// TestLagOfARegion tracks the lag of a remote replica through a partition and a leader change.
func TestLagOfARegion(t *testing.T) {
	t.Parallel()
	w := formMultiRegion(t, smallFiles(), site{"eu", 2}, site{"us", 1})
	w.setLink("eu", "us", wanLink(80*time.Millisecond))
	first := w.leader()
	next := w.except(first)[0]
	shows := func(code int, command, want string) {
		t.Helper()
		eventually(t, func() string {
			got, out, stderr := run(t, nil, "scribe", command, "--endpoint", next.addr)
			if got != code || !regexp.MustCompile(want).MatchString(out) {
				return fmt.Sprintf("scribe %s: exit %d, want %d and %s\n%s%s", command, got, code, want, out, stderr)
			}
			t.Logf("scribe %s\n%s", command, out)
			return ""
		})
	}
	first.put("k", "v")
	next.awaitRegion("us", func(r client.Region) bool { return upToDate(r) && r.Checkpoint != nil && r.Link.RoundTripSeconds > 0 })
	shows(0, "status", `(?s)NODE +REGION.*\n3 +us +learner.*region eu holds a majority of the votes \(2 of 2\)`)
	shows(0, "members", `\n3 +us +learner`)

	w.setLinksOf("us", condition{cut: true})
	first.put("k", string(noise(100<<10, "missed")))
	first.transfer(next)
	next.awaitRegion("us", func(r client.Region) bool {
		return r.Heard == 0 && r.Lag != nil && !r.Lag.AtLeast && r.Lag.Bytes/(10<<10) == 10 && r.Lag.Seconds > 2 && r.Checkpoint.AgeSeconds > 2
	})
	shows(0, "region", `\nus +0 +0 of 1 +\d+ +10\S+ KiB .* silent for`)
	shows(1, "doctor", `(?s)region us has been silent.*it lacks.*node 3: it is running.*NOTICE.*holds a majority`)
	if got := next.mustMetric("scribe_region_lag_bytes", `peer_region="us"`); got < 100<<10 {
		t.Errorf("the lag metric is %v bytes", got)
	}
	next.awaitLine("region eu holds a majority")
	w.links.heal()
	next.awaitRegion("us", upToDate)
}

// TestPreferredRegion checks that leadership moves to the second preferred region while the first
// is down, moves back, and stays where an operator transfers it.
func TestPreferredRegion(t *testing.T) {
	t.Parallel()
	c := newCluster(t, clusterOptions{env: append(smallFiles(), "SCRIBE_REGIONS_PREFERRED=eu,us", "SCRIBE_REGIONS_RETURN_AFTER=1s")})
	for i, region := range []string{"asia", "us", "eu"} {
		c.nodes[i].args = append(c.nodes[i].args, "--region", region)
	}
	asia, eu := c.nodes[0], c.nodes[2]
	leads := func(r client.Region) bool { return r.Leads }
	c.startAll()
	asia.awaitRegion("eu", leads)
	eu.stop()
	asia.awaitRegion("us", leads)
	eu.start()
	asia.awaitRegion("eu", leads)
	eventually(t, func() string {
		asia.transfer(asia)
		var s struct{ Regions client.Regions }
		if err := asia.getJSON("/cluster/status", &s); err != nil || s.Regions.HeldSeconds == 0 {
			return fmt.Sprint("the manual transfer is not pinned: ", err)
		}
		return ""
	})
}
