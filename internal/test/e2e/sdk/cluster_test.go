//go:build sdk

package sdk

import (
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// A workload repeats a write with one driver, across the kill of a node.
type workload struct {
	driver   *driver
	request  func(i int) sdkRequest
	receipts []sdkReceipt
}

// run calls warm after two writes, and returns after two writes that began once killed was set.
func (w *workload) run(warm func(), killed *atomic.Bool) {
	defer warm()
	for i, left := 0, 2; left > 0; i++ {
		if killed.Load() {
			left--
		}
		var receipt sdkReceipt
		if a := w.driver.call(w.request(i)); a.Kind != "" || json.Unmarshal(a.OK, &receipt) != nil {
			w.driver.t.Errorf("%v: %v", w.request(i), a)
			return
		}
		if w.receipts = append(w.receipts, receipt); i == 1 {
			warm()
		}
	}
}

// sdkLeaderKilled kills the leader of three nodes during puts, bulk writes, transfers and a watch,
// all of which are connected to it. Every call must succeed, and take effect once.
func sdkLeaderKilled(t *testing.T) {
	c := e2e.FormCluster(t, e2e.ClusterOptions{})
	options := sdkRequest{"verify": []string{c.Nodes[0].VerifierKey()}, "attempts": 100}
	ledger := newLedgerReader(t, client.Options{Rounds: 20}, c.Nodes[0].URL(""), c.Nodes[1].URL(""), c.Nodes[2].URL(""))
	e2e.AwaitSigningKey(t, c.Nodes...)
	forEachLanguage(t, func(t *testing.T, watcher *driver) {
		leader, prefix := c.Leader(), watcher.name+"/"
		puts := &workload{driver: watcher.newDriver(t), request: func(i int) sdkRequest { return putRequest(fmt.Sprint(prefix, "puts/", i), "v") }}
		bulks := &workload{driver: watcher.newDriver(t), request: func(i int) sdkRequest {
			return prefixRequest("bulk", fmt.Sprint(prefix, "bulk/", i, "/")).with("count", 200)
		}}
		transfers := &workload{driver: watcher.newDriver(t), request: func(int) sdkRequest {
			return transferRequest(prefix+"accounts/a", prefix+"accounts/b", 1)
		}}
		others := c.Except(leader)
		for _, d := range []*driver{watcher, puts.driver, bulks.driver, transfers.driver} {
			d.open(options, leader.URL(""), others[0].URL(""), others[1].URL(""))
		}

		// The watch sees one write before the kill, one during the election and one after it.
		watch := prefixRequest("watch", prefix+"watched/").with("from", uint64(len(ledger.entries(t)))).with("count", 3)
		putWatched := func(key string) {
			if _, err := ledger.Put(t.Context(), prefix+"watched/"+key, nil, client.PutOptions{}); err != nil {
				t.Error(err)
			}
		}
		var watching, running, warm sync.WaitGroup
		var watched []string
		var watchAnswer sdkAnswer
		watching.Go(func() { watched, watchAnswer = watcher.read(watch) })
		putWatched("before")
		var killed atomic.Bool
		for _, w := range []*workload{puts, bulks, transfers} {
			warm.Add(1)
			running.Go(func() { w.run(sync.OnceFunc(warm.Done), &killed) })
		}
		warm.Wait()
		leader.Kill()
		killed.Store(true)
		putWatched("during")
		running.Wait()
		putWatched("after")
		watching.Wait()
		leader.Start()
		c.AwaitReady(leader)

		if want := watch.correctResult(ledger.entries(t)); !slices.Equal(watched, want) {
			t.Errorf("%v: got %v, want %q", watch, watchAnswer, want)
		}
		var written, balances []string
		var seqs []uint64
		for i, r := range puts.receipts {
			written, seqs = append(written, fmt.Sprint(i, "=v")), append(seqs, r.Seq)
		}
		wantSeqs(t, seqs, ledger.wantWrites(t, prefix+"puts/", written...))
		for i, r := range bulks.receipts {
			ledger.wantBulk(t, bulks.request(i), r)
		}
		for i := range transfers.receipts {
			balances = append(balances, fmt.Sprint("a=", -i-1), fmt.Sprint("b=", i+1))
		}
		ledger.wantWrites(t, prefix+"accounts/", balances...)
	})
}
