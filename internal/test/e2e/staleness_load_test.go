//go:build regions

package e2e

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

var staleReadsFor = flag.Duration("stale-reads-for", 30*time.Second, "how long TestRegionsStaleReads reads")

// countingTransport sums the declared lengths of responses.
type countingTransport struct {
	http.RoundTripper
	bytes atomic.Int64
}

func (c *countingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := c.RoundTripper.RoundTrip(r)
	if err == nil {
		c.bytes.Add(max(0, resp.ContentLength))
	}
	return resp, err
}

// TestRegionsStaleReads reads from a replica 150 ms from the leader of a protected ledger, under
// 2,000 writes per second.
func TestRegionsStaleReads(t *testing.T) {
	w := formMultiRegion(t, nil, site{"eu", 3}, site{"us", 2}, site{"ap", 2})
	ap, key, secret := w.regions["ap"][1], w.nodes[0].verifierKey(), client.DrawSecret()
	first := client.NewAccessKey{AccessKey: client.AccessKey{Name: "root", Role: "admin"}, Secret: secret}
	leader := w.leader().url("")
	w.leader().put("still", "v")
	w.leader().put("hot", "v")
	if _, err := verifyingClient(t, leader, key, client.Options{}).AddKey(t.Context(), first); err != nil {
		t.Fatal(err)
	}
	for _, p := range w.nodes {
		p.key.Store(&secret)
	}
	w.setLinksOf("us", wanLink(80*time.Millisecond))
	w.setLinksOf("ap", wanLink(150*time.Millisecond))
	ap.awaitSignedTime(key)

	ctx, stop := context.WithTimeout(t.Context(), *staleReadsFor)
	var writers sync.WaitGroup
	defer writers.Wait()
	defer stop()
	var mu sync.Mutex
	acked := map[uint64]time.Time{} // versions of "hot"
	writer, tick := verifyingClient(t, leader, key, client.Options{Key: secret}), time.Tick(10*time.Millisecond)
	for range 16 {
		writers.Go(func() {
			for ctx.Err() == nil {
				at, ops := <-tick, []client.BatchOp{{Op: client.OpPut, Key: "hot", Value: []byte("v")}}
				for i := range 19 {
					ops = append(ops, client.BatchOp{Op: client.OpPut, Key: fmt.Sprint(i, "/", at.UnixMicro()), Value: make([]byte, 100)})
				}
				if r, err := writer.Batch(ctx, ops, ""); err == nil {
					mu.Lock()
					acked[r.FirstSeq] = time.Now()
					mu.Unlock()
				}
			}
		})
	}
	newestAt := func(at time.Time, read uint64) {
		mu.Lock()
		defer mu.Unlock()
		for seq, when := range acked {
			if seq > read && when.Before(at) {
				t.Fatalf("entry %d was reported as the newest at %v, but entry %d was acknowledged at %v", read, at, seq, when)
			}
		}
	}

	took := map[string][]time.Duration{}
	counted := &countingTransport{RoundTripper: plainClient().Transport}
	proven := func(name string, c *client.Client, key string) *client.Value {
		began := time.Now()
		v, err := c.Get(t.Context(), key, client.GetOptions{Consistency: client.Consistency{Stale: true, MaxStaleness: 5 * time.Second}})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		took[name] = append(took[name], time.Since(began))
		return v
	}
	lasting, direct := verifyingClient(t, ap.url(""), key, client.Options{Key: secret, RequireSignedTime: true}), plainClient()
	var most int64
	for round, pace := 0, time.Tick(20*time.Millisecond); ctx.Err() == nil; round++ {
		<-pace
		for _, query := range []string{"stale", "stale&max_staleness=5s"} {
			began := time.Now()
			a, err := ap.try(direct, "GET", "/v1/kv/hot?consistency="+query, nil)
			if err != nil {
				t.Fatal(err)
			}
			took[query] = append(took[query], time.Since(began))
			age, _ := time.ParseDuration(a.wantStatus(200).header.Get("X-Scribe-Staleness") + "s")
			seq, _ := strconv.ParseUint(a.header.Get("X-Scribe-Seq"), 10, 64)
			newestAt(began.Add(-age), seq)
			took["age"] = append(took["age"], age)
		}
		v := proven("proven", lasting, "hot")
		newestAt(v.NewestAt, v.Seq)
		if round%25 == 24 {
			proven("proven by a new client", verifyingClient(t, ap.url(""), key, client.Options{Key: secret, HTTPClient: &http.Client{Transport: counted}}), "still")
			most = max(most, counted.bytes.Swap(0))
		}
	}
	writers.Wait()
	var sealed struct{ Segments []struct{} }
	if err := json.Unmarshal(ap.get("/v1/manifest").body, &sealed); len(sealed.Segments) == 0 && len(acked)*20 > 24_000 {
		t.Errorf("nothing is sealed: %v", err)
	}
	t.Logf("%.0f writes a second, %d segments; a new client has read at most %d KiB", float64(len(acked)*20)/staleReadsFor.Seconds(),
		len(sealed.Segments), most>>10)
	for name, all := range took {
		slices.Sort(all)
		t.Logf("%-24s %5d times, median %v, p99 %v", name, len(all), all[len(all)/2], all[len(all)*99/100])
	}
}

// TestRegionsSignedTimesOverTLS has a client follow a signing key rotation through a replica.
func TestRegionsSignedTimesOverTLS(t *testing.T) {
	dir, c := newCA(t), newCluster(t, clusterOptions{nodes: 2})
	for _, p := range c.nodes {
		name := fmt.Sprint("node", p.id)
		issueCert(t, dir, "node", name, "127.0.0.1", "--ledger", "payments", "--node-id", fmt.Sprint(p.id))
		p.start(append(memberTLS(dir, name, "require"), "SCRIBE_NODE_REGION="+name)...)
	}
	c.awaitReady(c.nodes...)
	leader := c.leader()
	replica, key := c.except(leader)[0], leader.verifierKey()
	leader.writeAccounts()
	replica.awaitSignedTime(key)
	reader := verifyingClient(t, replica.url(""), key, client.Options{RequireSignedTime: true})
	checkProvenAccounts(t, reader)
	leader.do("POST", "/v1/admin/signing/rotate", []byte("{}")).wantStatus(200)
	for _, key := range strings.Fields(leader.verifierKey()) {
		replica.awaitSignedTime(key)
	}
	checkProvenAccounts(t, reader)
}
