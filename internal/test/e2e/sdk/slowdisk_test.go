//go:build sdk && disaster

package sdk

import (
	"context"
	"encoding/json"
	"fmt"
	"math/big"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// resumeLimit is the time in which payments must resume after a disk has frozen.
const resumeLimit = 10 * time.Second

// TestDiskFreezes freezes the disk of the member through which every client makes verified payments.
// Small memtables keep flushes and compactions in progress, with the locks that they hold.
func TestDiskFreezes(t *testing.T) {
	const funds = 1_000_000
	cluster := e2e.FormCluster(t, e2e.ClusterOptions{Env: e2e.SmallFiles()})
	e2e.AwaitSigningKey(t, cluster.Nodes...)
	verify := []string{cluster.Nodes[0].VerifierKey()}
	keys := e2e.Protect(t, e2e.ProcessesOf(cluster.Nodes)...)
	ledger := newLedgerReader(t, client.Options{Key: keys.Secret("alice")}, urlsOf(cluster.Nodes)...)
	secret := ledger.addKey(t, client.AccessKey{Name: "worker", Tenant: "bank", AppendOnly: true, AllowAdds: true})
	_, _, err := ledger.Add(t.Context(), bankAccount(0), big.NewInt(funds), client.AddOptions{})
	testkit.NoError(t, err)
	b := &bank{deliveries: map[string][]delivery{}}

	for _, role := range []string{"leader", "follower"} {
		frozen := cluster.Leader()
		if role == "follower" {
			frozen = cluster.Except(frozen)[0]
		}
		endpoints := urlsOf(slices.Concat([]*e2e.Peer{frozen}, cluster.Except(frozen)))
		paying, stop := context.WithCancel(t.Context())
		var workers sync.WaitGroup
		for _, l := range languages {
			worker := l.newDriver(t)
			worker.open(sdkRequest{"verify": verify, "access_key": secret}, endpoints...)
			workers.Go(func() {
				pause := b.payUntil(paying, worker, role)
				t.Logf("frozen %s: the payments of %s pause for %v", role, l.name, pause.Round(10*time.Millisecond))
				e2e.WantWithin(t, "the pause", pause, resumeLimit)
			})
		}
		t.Cleanup(workers.Wait)
		time.Sleep(3 * time.Second)
		thaw := e2e.DelaySyncs(t, frozen.Pid(), e2e.Frozen)
		time.Sleep(resumeLimit + time.Second)
		wantStallReported(t, frozen, keys)
		thaw()
		cluster.AwaitReady(frozen)
		stop()
		workers.Wait()
	}

	cluster.AwaitAgreement(cluster.Nodes...)
	for _, node := range cluster.Nodes {
		node.Get("/v1/kv/" + bankAccount(0)).WantBody(strconv.Itoa(funds - len(b.deliveries)))
		node.Get("/v1/kv/" + bankAccount(1)).WantBody(strconv.Itoa(len(b.deliveries)))
	}
}

func urlsOf(nodes []*e2e.Peer) (urls []string) {
	for _, node := range nodes {
		urls = append(urls, node.URL(""))
	}
	return urls
}

// payUntil makes payments of 1, each with one call that must succeed. It returns the longest time for one.
func (b *bank) payUntil(ctx context.Context, worker *driver, series string) (longest time.Duration) {
	for i := 0; ctx.Err() == nil; i++ {
		transfer := sdkTransfer{Key: fmt.Sprintf("bank/transfers/%s-%s-%d", series, worker.name, i),
			From: bankAccount(0), To: bankAccount(1), Amount: 1, Data: strconv.Quote(strings.Repeat("x", 2000))}
		began := time.Now()
		if failed, answer := b.deliver(worker, []sdkTransfer{transfer}); len(failed) > 0 {
			worker.t.Errorf("%s: %v", transfer.Key, answer)
		}
		longest = max(longest, time.Since(began))
	}
	return longest
}

func wantStallReported(t *testing.T, frozen *e2e.Peer, keys *e2e.Keyring) {
	t.Helper()
	getOnce := func(path string) *e2e.Response {
		response, err := frozen.Try(e2e.PlainClient(), http.MethodGet, path, nil)
		testkit.NoError(t, err)
		return response
	}
	getOnce("/livez").WantStatus(http.StatusOK)
	getOnce("/readyz").WantStatus(http.StatusServiceUnavailable)
	getOnce("/metrics/prometheus").WantStatus(http.StatusOK)
	var health struct{ Status, Code string }
	testkit.NoError(t, json.Unmarshal(getOnce("/health").Body, &health))
	if health.Status != "degraded" || health.Code != "disk_stalled" {
		t.Errorf("the frozen member reports %+v", health)
	}
	if out, _ := keys.Scribe("doctor"); !strings.Contains(out, frozen.Dir) {
		t.Errorf("doctor does not name %s:\n%s", frozen.Dir, out)
	}
}

// TestDisksAreSaturated writes as fast as possible to three slow disks. Then only the leader's stays slow.
func TestDisksAreSaturated(t *testing.T) {
	cluster := e2e.FormCluster(t, e2e.ClusterOptions{})
	leader := cluster.Leader()
	thaws := make(map[*e2e.Peer]func())
	for _, node := range cluster.Nodes {
		thaws[node] = e2e.DelaySyncs(t, node.Pid(), 300*time.Millisecond)
	}
	term := cluster.AwaitAgreement(cluster.Nodes...).Term
	bulk := cluster.StartTraffic("bulk", 16, 256<<10, leader)
	time.Sleep(30 * time.Second)
	bulk.End()
	if now := cluster.AwaitAgreement(cluster.Nodes...).Term; now != term {
		t.Fatalf("the term has changed from %d to %d", term, now)
	}

	for _, follower := range cluster.Except(leader) {
		thaws[follower]()
	}
	light := cluster.StartTraffic("light", 2, 100, leader)
	leader.AwaitLine("for a sync; transferring leadership")
	cluster.Leader(cluster.Except(leader)...)
	light.End()
}
