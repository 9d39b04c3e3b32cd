//go:build sdk

package sdk

import (
	"encoding/json"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// hangLimit is far above the 2 s in which a client leaves a hung member, for a busy machine, and far
// below the timeouts that would otherwise end a request.
const hangLimit = 12 * time.Second

// sdkHungMember suspends the follower that the clients use. Finally, it leaves them only that member.
func sdkHungMember(t *testing.T) {
	c := e2e.FormCluster(t, e2e.ClusterOptions{})
	e2e.AwaitSigningKey(t, c.Nodes...)
	leader, group := c.Leader(), newDriverGroup(t)
	hung, other := c.Except(leader)[0], c.Except(leader)[1]
	ledger, verify := newLedgerReader(t, client.Options{}, leader.URL("")), sdkRequest{"verify": []string{leader.VerifierKey()}}
	leader.Put("k", "v")
	get := keyRequest("get", "k")
	connect := func(stage string) {
		hung.Signal(syscall.SIGCONT)
		c.AwaitAgreement(c.Nodes...)
		group.run("before-"+stage, func(t *testing.T, d *driver) {
			d.open(verify, hung.URL(""), other.URL(""), leader.URL(""))
			d.wantRead(ledger.entries(t), get)
		})
	}
	whileHung := func(stage string, test func(t *testing.T, d *driver)) {
		hung.Signal(syscall.SIGSTOP)
		group.run(stage, func(t *testing.T, d *driver) {
			began := time.Now()
			test(t, d)
			e2e.WantWithin(t, "leaving the hung member", time.Since(began), hangLimit)
		})
	}

	connect("watch")
	var watches sync.Map // from language to the channel for its answer
	var started atomic.Int32
	group.run("start-watch", func(_ *testing.T, d *driver) {
		answer := make(chan sdkAnswer, 1)
		watches.Store(d.name, answer)
		started.Add(1)
		go func() { answer <- d.serve(prefixRequest("watch", "watched/"+d.name+"/").with("count", 1)) }()
	})
	e2e.Eventually(t, func() string {
		const metric = "scribe_http_open_watches"
		if n := hung.Process.Metric(metric) + other.Process.Metric(metric) + leader.Process.Metric(metric); n < float64(started.Load()) {
			return fmt.Sprint(n, " watches are open")
		}
		return ""
	})
	whileHung("watch", func(t *testing.T, d *driver) {
		written, err := ledger.Put(t.Context(), "watched/"+d.name+"/k", nil, client.PutOptions{})
		answer, _ := watches.Load(d.name)
		var got []sdkEntry
		if a := <-answer.(chan sdkAnswer); err != nil || json.Unmarshal(a.OK, &got) != nil || len(got) != 1 || got[0].Seq != written.Seq {
			t.Errorf("got %v, want entry %d (%v)", a, written.Seq, err)
		}
	})

	connect("write")
	whileHung("write", func(_ *testing.T, d *driver) { d.write(putRequest(d.name+"/k", "once")) })

	connect("read")
	whileHung("read", func(t *testing.T, d *driver) { d.wantRead(ledger.entries(t), get) })

	connect("cancelled")
	whileHung("cancelled", func(t *testing.T, d *driver) {
		for began := time.Now(); time.Since(began) <= hangLimit; {
			if d.call(get.with("cancel_ms", 500)).Kind == "" {
				break
			}
		}
		ledger.wantWrites(t, d.name+"/", "k=once") // The member has resumed since the abandoned write.
	})

	connect("stale")
	entries, staleGet, staleRange := ledger.entries(t), get.with("stale", true), prefixRequest("range", "k").with("stale", true)
	group.run("stale", func(_ *testing.T, d *driver) {
		d.wantRead(entries, staleGet, staleRange, staleGet.with("max_staleness_ms", 60_000))
	})
	leader.Kill()
	other.Kill()
	e2e.AwaitNoLeader(hung)
	group.run("no-quorum", func(_ *testing.T, d *driver) {
		d.open(sdkRequest{"attempts": 1}, hung.URL(""))
		d.wantRead(entries, staleGet, staleRange)
		d.wantError(staleGet.with("max_staleness_ms", 1), "server unavailable")
	})
}
