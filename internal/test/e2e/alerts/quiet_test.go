//go:build alerts

package alerts

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

var ordinary = flag.Duration("ordinary", time.Hour, "duration of the load in TestNoAlertUnderOrdinaryLoad; at least two minutes")

// TestNoAlertUnderOrdinaryLoad monitors three nodes with peer TLS, a witness and an S3 store, using
// the unmodified rules. Size and age thresholds are low, so that a light load seals, compacts,
// uploads, evicts and scrubs.
func TestNoAlertUnderOrdinaryLoad(t *testing.T) {
	certs := e2e.NewCA(t)
	c := e2e.NewCluster(t, e2e.ClusterOptions{Env: append(s3test.Start(t).Environ(), e2e.NewCosigner(t).Env, "SCRIBE_STORAGE_SEAL_BYTES=512KiB",
		"SCRIBE_TIER_POLICY_MIN_AGE=10s", "SCRIBE_TIER_POLICY_INTERVAL=10s", "SCRIBE_TIER_POLICY_MAX_LOCAL_BYTES=2MiB",
		"SCRIBE_TIER_POLICY_DELETE_AFTER=5m", "SCRIBE_TIER_SCRUB_INTERVAL=1m")})
	for _, p := range c.Nodes {
		// On a shared file system, other processes would distort the disk forecast.
		p.Dir = e2e.MountSmallDisk(t, "50g").Outside("data")
		p.Start(append(certify(p, certs, "365"), "SCRIBE_DISCOVERY_SEEDS="+c.Nodes[0].Raft, fmt.Sprint("SCRIBE_NODE_REGION=r", p.ID/3))...)
	}
	c.AwaitReady(c.Nodes...)
	m := startMonitor(t, repositoryFile(t, rulesFile), "15s", map[string][]string{"quiet": addressesOf(c)})
	rnd, began, rounds := rand.New(rand.NewPCG(1, 1)), time.Now(), 0
	for pace, report := time.Tick(100*time.Millisecond), time.Tick(5*time.Minute); time.Since(began) < *ordinary; {
		select {
		case <-pace:
			ordinaryRound(c, rnd, rounds)
			rounds++
		case <-report:
			t.Logf("%v: %d rounds, pending so far %v, fired %v", time.Since(began).Round(time.Second), rounds,
				m.alertsEverIn("pending", "quiet"), m.alertsEverIn("firing", "quiet"))
		}
	}
	t.Logf("%v: %d rounds; alerts that were pending, with their evaluations: %v", *ordinary, rounds, m.alertsEverIn("pending", "quiet"))
	if fired := m.alertsEverIn("firing", "quiet"); len(fired) > 0 {
		t.Errorf("fired: %v", fired)
	}
	m.wantEvaluated()
	for _, work := range []string{"scribe_http_requests_total", "scribe_ledger_flush_seconds_count", "scribe_ledger_compactions_total",
		"scribe_tier_uploads_total", "scribe_ledger_evictions_total", "scribe_tier_read_requests_total", "scribe_scrub_copies_total",
		"scribe_witness_requests_total", "process_cpu_seconds_total"} {
		if sum := m.query("sum(" + work + ") > 0"); len(sum) == 0 {
			t.Errorf("%s is 0", work)
		} else {
			t.Logf("%s: %v", work, sum[0].Value[1])
		}
	}
	variables := strings.NewReplacer("$job", "scribe", "$namespace", "", "$cluster", "quiet", "$__rate_interval", "1m")
	for _, expr := range dashboardQueries(t) {
		if got := m.query(variables.Replace(expr)); len(got) == 0 || got[0].Value[1] == "NaN" {
			t.Errorf("the dashboard has no data for %s", expr)
		}
	}
}

// ordinaryRound writes the nth key, reads an earlier one and sends one other request, each to a
// random node.
func ordinaryRound(c *e2e.Cluster, rnd *rand.Rand, n int) {
	node := func() *e2e.Peer { return c.Nodes[rnd.IntN(len(c.Nodes))] }
	value := func(key string) string { return string(e2e.Noise(4<<10, key)) }
	key, earlier := fmt.Sprint("orders/", n), fmt.Sprint("orders/", rnd.IntN(n+1))
	node().Put(key, value(key))
	node().Get("/v1/kv/" + earlier).WantStatus(200).WantBody(value(earlier))
	switch p := node(); n % 6 {
	case 0:
		p.Batch(`{"ops":[{"op":"put","key":"cart","value":"full"},{"op":"put","key":"visit","value":"1"}]}`).WantStatus(201)
	case 1:
		p.Del("cart")
	case 2:
		p.Get("/v1/kv/cart").WantStatus(404)
	case 3:
		p.Get("/v1/range?limit=5&prefix=" + earlier).WantStatus(200)
	case 4:
		p.Get("/v1/history/visit?limit=5").WantStatus(200)
	case 5:
		p.Get("/verify/" + earlier).WantStatus(200)
	}
}
