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

// countedAnswers adds up the declared lengths of answers.
type countedAnswers struct {
	http.RoundTripper
	bytes atomic.Int64
}

func (c *countedAnswers) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := c.RoundTripper.RoundTrip(r)
	if err == nil {
		c.bytes.Add(max(0, resp.ContentLength))
	}
	return resp, err
}

// TestRegionsStaleReads reads at a replica 150 ms from the leader of a protected ledger, under 2,000 writes a second.
func TestRegionsStaleReads(t *testing.T) {
	w := formWorld(t, nil, site{"eu", 3}, site{"us", 2}, site{"ap", 2})
	ap, key, secret := w.regions["ap"][1], w.nodes[0].publicKey(), client.DrawSecret()
	first := client.NewAccessKey{AccessKey: client.AccessKey{Name: "root", Role: "admin"}, Secret: secret}
	leader := w.leader().url("")
	w.leader().put("still", "v")
	w.leader().put("hot", "v")
	if _, err := checkingClient(t, leader, key, client.Options{}).AddKey(t.Context(), first); err != nil {
		t.Fatal(err)
	}
	for _, p := range w.nodes {
		p.key.Store(&secret)
	}
	w.around("us", ocean(80*time.Millisecond))
	w.around("ap", ocean(150*time.Millisecond))
	ap.awaitSignedTime(key)

	ctx, stop := context.WithTimeout(t.Context(), *staleReadsFor)
	var writers sync.WaitGroup
	defer writers.Wait()
	defer stop()
	var mu sync.Mutex
	acked := map[uint64]time.Time{} // versions of "hot"
	writer, tick := checkingClient(t, leader, key, client.Options{Key: secret}), time.Tick(10*time.Millisecond)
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
				t.Fatalf("entry %d passes for the newest at %v, and entry %d was acknowledged at %v", read, at, seq, when)
			}
		}
	}

	took := map[string][]time.Duration{}
	counted := &countedAnswers{RoundTripper: plain().Transport}
	proven := func(name string, c *client.Client, key string) *client.Value {
		began := time.Now()
		v, err := c.Get(t.Context(), key, client.GetOptions{Consistency: client.Consistency{Stale: true, MaxStaleness: 5 * time.Second}})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		took[name] = append(took[name], time.Since(began))
		return v
	}
	lasting, direct := checkingClient(t, ap.url(""), key, client.Options{Key: secret, RequireSignedTime: true}), plain()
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
			age, _ := time.ParseDuration(a.want(200).header.Get("X-Scribe-Staleness") + "s")
			seq, _ := strconv.ParseUint(a.header.Get("X-Scribe-Seq"), 10, 64)
			newestAt(began.Add(-age), seq)
			took["age"] = append(took["age"], age)
		}
		v := proven("proven", lasting, "hot")
		newestAt(v.NewestAt, v.Seq)
		if round%25 == 24 {
			proven("proven by a new client", checkingClient(t, ap.url(""), key, client.Options{Key: secret, HTTPClient: &http.Client{Transport: counted}}), "still")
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

// TestRegionsSignedTimesOverTLS has a client follow a change of the ledger's key at a replica.
func TestRegionsSignedTimesOverTLS(t *testing.T) {
	dir, c := newCA(t), newCluster(t, clusterOptions{nodes: 2})
	for _, p := range c.nodes {
		name := fmt.Sprint("node", p.id)
		issue(t, dir, "node", name, "127.0.0.1", "--ledger", "payments", "--node-id", fmt.Sprint(p.id))
		p.start(append(memberTLS(dir, name, "require"), "SCRIBE_NODE_REGION="+name)...)
	}
	c.awaitReady(c.nodes...)
	leader := c.leader()
	replica, key := c.except(leader)[0], leader.publicKey()
	leader.writeAccounts()
	replica.awaitSignedTime(key)
	reader := checkingClient(t, replica.url(""), key, client.Options{RequireSignedTime: true})
	provesAccounts(t, reader)
	leader.do("POST", "/v1/admin/signing/rotate", []byte("{}")).want(200)
	for _, key := range strings.Fields(leader.publicKey()) {
		replica.awaitSignedTime(key)
	}
	provesAccounts(t, reader)
}
