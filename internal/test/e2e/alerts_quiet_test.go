//go:build alerts

package e2e

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
)

var ordinary = flag.Duration("ordinary", time.Hour, "duration of the load in TestNoAlertUnderOrdinaryLoad; at least two minutes")

// TestNoAlertUnderOrdinaryLoad monitors three nodes with peer TLS, a witness and an S3 store, using
// the unmodified rules. Size and age thresholds are low, so that a light load seals, compacts,
// uploads, evicts and scrubs.
func TestNoAlertUnderOrdinaryLoad(t *testing.T) {
	certs := newCA(t)
	c := newCluster(t, clusterOptions{env: append(s3test.Start(t).Environ(), newCosigner(t).env, "SCRIBE_STORAGE_SEAL_BYTES=512KiB",
		"SCRIBE_TIER_POLICY_MIN_AGE=10s", "SCRIBE_TIER_POLICY_INTERVAL=10s", "SCRIBE_TIER_POLICY_MAX_LOCAL_BYTES=2MiB",
		"SCRIBE_TIER_POLICY_DELETE_AFTER=5m", "SCRIBE_TIER_SCRUB_INTERVAL=1m")})
	for _, p := range c.nodes {
		// On a shared file system, other processes would distort the disk forecast.
		p.dir = mountSmallDisk(t, "50g").outside("data")
		p.start(append(p.certify(certs, "365"), "SCRIBE_DISCOVERY_SEEDS="+c.nodes[0].raft, fmt.Sprint("SCRIBE_NODE_REGION=r", p.id/3))...)
	}
	c.awaitReady(c.nodes...)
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
func ordinaryRound(c *cluster, rnd *rand.Rand, n int) {
	node := func() *peer { return c.nodes[rnd.IntN(len(c.nodes))] }
	value := func(key string) string { return string(noise(4<<10, key)) }
	key, earlier := fmt.Sprint("orders/", n), fmt.Sprint("orders/", rnd.IntN(n+1))
	node().put(key, value(key))
	node().get("/v1/kv/" + earlier).wantStatus(200).wantBody(value(earlier))
	switch p := node(); n % 6 {
	case 0:
		p.batch(`{"ops":[{"op":"put","key":"cart","value":"full"},{"op":"put","key":"visit","value":"1"}]}`).wantStatus(201)
	case 1:
		p.del("cart")
	case 2:
		p.get("/v1/kv/cart").wantStatus(404)
	case 3:
		p.get("/v1/range?limit=5&prefix=" + earlier).wantStatus(200)
	case 4:
		p.get("/v1/history/visit?limit=5").wantStatus(200)
	case 5:
		p.get("/verify/" + earlier).wantStatus(200)
	}
}
