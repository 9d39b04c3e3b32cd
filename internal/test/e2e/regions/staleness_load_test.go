//go:build regions

package regions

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
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

var staleReadsFor = flag.Duration("stale-reads-for", 30*time.Second, "how long TestRegionsStaleReads reads")

// countingTransport sums the declared lengths of responses.
type countingTransport struct {
	http.RoundTripper
	bytes atomic.Int64
}

func (c *countingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := c.RoundTripper.RoundTrip(r)
	if err != nil {
		return resp, err
	}
	c.bytes.Add(max(0, resp.ContentLength))
	return resp, nil
}

// TestRegionsStaleReads reads from a replica 150 ms from the leader of a protected ledger, under
// 2,000 writes per second.
func TestRegionsStaleReads(t *testing.T) {
	w := e2e.FormMultiRegion(t, nil, e2e.Site{Name: "eu", Nodes: 3}, e2e.Site{Name: "us", Nodes: 2}, e2e.Site{Name: "ap", Nodes: 2})
	ap, key, secret := w.Regions["ap"][1], w.Nodes[0].VerifierKey(), client.DrawSecret()
	first := client.NewAccessKey{AccessKey: client.AccessKey{Name: "root", Role: "admin"}, Secret: secret}
	leader := w.Leader().URL("")
	w.Leader().Put("still", "v")
	w.Leader().Put("hot", "v")
	if _, err := e2e.VerifyingClient(t, leader, key, client.Options{}).AddKey(t.Context(), first); err != nil {
		t.Fatal(err)
	}
	for _, p := range w.Nodes {
		p.Key.Store(&secret)
	}
	w.SetLinksOf("us", e2e.WanLink(80*time.Millisecond))
	w.SetLinksOf("ap", e2e.WanLink(150*time.Millisecond))
	ap.AwaitSignedTime(key)

	ctx, stop := context.WithTimeout(t.Context(), *staleReadsFor)
	var writers sync.WaitGroup
	defer writers.Wait()
	defer stop()
	var mu sync.Mutex
	acked := map[uint64]time.Time{} // versions of "hot"
	writer, tick := e2e.VerifyingClient(t, leader, key, client.Options{Key: secret}), time.Tick(10*time.Millisecond)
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
	counted := &countingTransport{RoundTripper: e2e.PlainClient().Transport}
	proven := func(name string, c *client.Client, key string) *client.Value {
		began := time.Now()
		v, err := c.Get(t.Context(), key, client.GetOptions{Consistency: client.Consistency{Stale: true, MaxStaleness: 5 * time.Second}})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		took[name] = append(took[name], time.Since(began))
		return v
	}
	lasting, direct := e2e.VerifyingClient(t, ap.URL(""), key, client.Options{Key: secret, RequireSignedTime: true}), e2e.PlainClient()
	var most int64
	for round, pace := 0, time.Tick(20*time.Millisecond); ctx.Err() == nil; round++ {
		<-pace
		for _, query := range []string{"stale", "stale&max_staleness=5s"} {
			began := time.Now()
			a, err := ap.Try(direct, "GET", "/v1/kv/hot?consistency="+query, nil)
			if err != nil {
				t.Fatal(err)
			}
			took[query] = append(took[query], time.Since(began))
			age, _ := time.ParseDuration(a.WantStatus(200).Header.Get("X-Scribe-Staleness") + "s")
			seq, _ := strconv.ParseUint(a.Header.Get("X-Scribe-Seq"), 10, 64)
			newestAt(began.Add(-age), seq)
			took["age"] = append(took["age"], age)
		}
		v := proven("proven", lasting, "hot")
		newestAt(v.NewestAt, v.Seq)
		if round%25 == 24 {
			proven("proven by a new client", e2e.VerifyingClient(t, ap.URL(""), key, client.Options{Key: secret, HTTPClient: &http.Client{Transport: counted}}), "still")
			most = max(most, counted.bytes.Swap(0))
		}
	}
	writers.Wait()
	var sealed struct{ Segments []struct{} }
	if err := json.Unmarshal(ap.Get("/v1/manifest").Body, &sealed); len(sealed.Segments) == 0 && len(acked)*20 > 24_000 {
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
	dir, c := e2e.NewCA(t), e2e.NewCluster(t, e2e.ClusterOptions{Nodes: 2})
	for _, p := range c.Nodes {
		name := fmt.Sprint("node", p.ID)
		e2e.IssueCert(t, dir, "node", name, "127.0.0.1", "--ledger", "payments", "--node-id", fmt.Sprint(p.ID))
		p.Start(append(e2e.MemberTLS(dir, name, "require"), "SCRIBE_NODE_REGION="+name)...)
	}
	c.AwaitReady(c.Nodes...)
	leader := c.Leader()
	replica, key := c.Except(leader)[0], leader.VerifierKey()
	leader.WriteAccounts()
	replica.AwaitSignedTime(key)
	reader := e2e.VerifyingClient(t, replica.URL(""), key, client.Options{RequireSignedTime: true})
	checkProvenAccounts(t, reader)
	leader.Do("POST", "/v1/admin/signing/rotate", []byte("{}")).WantStatus(200)
	for _, key := range strings.Fields(leader.VerifierKey()) {
		replica.AwaitSignedTime(key)
	}
	checkProvenAccounts(t, reader)
}
