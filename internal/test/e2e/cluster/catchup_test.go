package cluster

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// Metrics for the bytes transferred during catch-up.
const (
	sentBytes     = "scribe_transport_sent_bytes_total"
	receivedBytes = "scribe_transport_received_bytes_total"
	ofBulk        = `class="bulk"`
)

// TestCatchUp restarts a node after the others have trimmed the log that it missed. It must fetch
// little more than the missing segments, even if it or the sender is killed midway.
func TestCatchUp(t *testing.T) {
	if e2e.RaceEnabled {
		*e2e.CatchUp = min(*e2e.CatchUp, 16)
	}
	missed := int64(*e2e.CatchUp) << 20
	var slow []string
	for _, v := range []struct {
		name             string
		receiver, sender bool // which side is killed midway
		full             bool // run only at full size
	}{
		{name: "undisturbed", full: true},
		{name: "receiver killed", receiver: true, full: true},
		{name: "sender killed", sender: true, full: true},
		{name: "both killed", receiver: true, sender: true},
	} {
		if v.full && missed < 512<<20 {
			continue
		}
		t.Run(v.name, func(t *testing.T) {
			// Gigabytes of pending writeback would delay the next test's syncs by half a second or
			// more.
			t.Cleanup(unix.Sync)
			// Use the default rate, or less for small sizes, so that there is time to kill a node
			// midway.
			rate := min(32<<20, max(16<<20, missed/16))
			if e2e.RaceEnabled {
				rate /= 4 // a quarter of the data is written
			}
			c := e2e.FormCluster(t, e2e.ClusterOptions{Env: []string{"SCRIBE_STORAGE_SEAL_BYTES=4MiB", "SCRIBE_STORAGE_WAL_FILE_BYTES=1MiB",
				"SCRIBE_STORAGE_KEEP_LOG_BYTES=2MiB", fmt.Sprintf("SCRIBE_RAFT_SNAPSHOT_BYTES_PER_SECOND=%d", rate)}})
			c.Fill("before", 8<<20, c.Nodes...)
			ratio := catchUpOnce(c, v.name, missed, v.receiver, v.sender)
			if ratio > 1.5 && !(v.receiver && v.sender) { // killing both loses the quorum for a while
				slow = append(slow, fmt.Sprintf("%s: %.2f times", v.name, ratio))
			}
		})
	}
	if *e2e.Quiet && len(slow) > 0 {
		t.Errorf("p99 write latency during catch-up exceeds 1.5 times the baseline: %s", strings.Join(slow, ", "))
	}
}

// catchUpOnce stops a follower, writes, and restarts it. It returns the ratio of the p99 write
// latency during the catch-up to that without one, or 0 without -quiet.
func catchUpOnce(c *e2e.Cluster, name string, missed int64, killReceiver, killSender bool) (ratio float64) {
	t := c.T
	t.Helper()
	late := c.Except(c.Leader())[0]
	others := c.Except(late)
	late.Seal()
	c.AwaitAgreement(c.Nodes...)
	has := make(map[string]bool)
	for _, g := range late.Segments() {
		has[g.ID] = true
	}
	at := late.Status().LastIndex
	late.Stop()
	c.Fill(name, missed, others...)
	others[0].Seal()
	others[0].Compact() // segments compacted midway would have to be fetched again
	e2e.Eventually(t, func() string {
		for _, p := range others {
			if first := p.Status().FirstIndex; first <= at {
				return fmt.Sprintf("the log of node %d begins at %d; node %d was down from %d", p.ID, first, late.ID, at)
			}
		}
		return ""
	})
	want := int64(0)
	for _, g := range others[0].Segments() {
		if !has[g.ID] {
			want += int64(g.Bytes)
		}
	}

	// Small writes continue on the other nodes.
	f := c.StartTraffic("beside "+name, 4, 1000, others...)
	f.AwaitAck(time.Now())
	began := time.Now()
	sent := bulkSent(others)
	late.Start()
	fetched := int64(0) // by earlier incarnations of the lagging node
	if killReceiver {
		awaitFetched(c, late, want/3)
		late.Kill()
		fetched = bulkSent(others) - sent
		t.Logf("%s: node %d killed, %d KiB sent so far", name, late.ID, fetched>>10)
		late.Start()
	}
	if killSender {
		awaitFetched(c, late, want/3)
		sender := others[0]
		if others[1].MustMetric(sentBytes, ofBulk) > sender.MustMetric(sentBytes, ofBulk) {
			sender = others[1]
		}
		sender.Kill()
		t.Logf("%s: node %d, which sent the most, killed", name, sender.ID)
		sender.Start()
	}
	testkit.Eventually(t, e2e.WaitTimeout+time.Duration(missed/(4<<20))*time.Second, func() string {
		if err := late.GetJSON("/readyz", nil); err != nil {
			return err.Error()
		}
		return ""
	})
	c.AwaitReady(c.Nodes...)
	took := time.Since(began)
	fetched += int64(late.MustMetric(receivedBytes, ofBulk))
	beside := latencies(sentOnce(f.AcksSince(began)))
	caughtUp := time.Now()
	if *e2e.Quiet {
		for caughtUp.Add(took).After(time.Now()) {
			f.AwaitAck(time.Now())
		}
	}
	f.End()
	t.Logf("%s: %d KiB fetched for %d KiB of segments, %.1f%%, in %v", name, fetched>>10, want>>10,
		100*float64(fetched)/float64(want), took.Round(time.Millisecond))
	t.Logf("%s: writes during catch-up: p50 %v, p99 %v of %d", name, e2e.Quantile(beside, 0.5), e2e.Quantile(beside, 0.99), len(beside))
	slack := want / 50
	if killReceiver || killSender {
		slack = want/20 + 8<<20 // bytes in flight and truncated chunks
	}
	if fetched > want+slack+1<<20 || fetched < want*9/10 {
		t.Errorf("%s: %d bytes were fetched for segments of %d", name, fetched, want)
	}
	if *e2e.Quiet {
		// The baseline has the same nodes running on this machine, but no catch-up.
		without := latencies(sentOnce(f.AcksSince(caughtUp)))
		ratio = float64(e2e.Quantile(beside, 0.99)) / float64(e2e.Quantile(without, 0.99))
		t.Logf("%s: baseline writes: p50 %v, p99 %v of %d; p99 during catch-up is %.2f times that", name,
			e2e.Quantile(without, 0.5), e2e.Quantile(without, 0.99), len(without), ratio)
	}
	c.AwaitAgreement(c.Nodes...)
	verifyLedger(late)
	return ratio
}

// sentOnce filters out retried writes. Their latency is that of a failover, which TestFailover
// measures.
func sentOnce(acks []e2e.Ack) []e2e.Ack {
	return slices.DeleteFunc(acks, func(a e2e.Ack) bool { return a.Attempts > 1 })
}

// awaitFetched waits until a node has received the given number of bytes.
func awaitFetched(c *e2e.Cluster, p *e2e.Peer, bytes int64) {
	c.T.Helper()
	testkit.Eventually(c.T, e2e.WaitTimeout+time.Duration(bytes/(4<<20))*time.Second, func() string {
		got, err := p.Metric(receivedBytes, ofBulk)
		if err == nil && int64(got) < bytes {
			err = fmt.Errorf("node %d has fetched %v of %d", p.ID, got, bytes)
		}
		if err != nil {
			return err.Error()
		}
		return ""
	})
}

func bulkSent(nodes []*e2e.Peer) (sum int64) {
	for _, p := range nodes {
		v, err := p.Metric(sentBytes, ofBulk)
		if err == nil { // the metric is absent until a node has sent something
			sum += int64(v)
		}
	}
	return sum
}

// verifyLedger streams the node's whole ledger and checks every leaf and the root.
func verifyLedger(p *e2e.Peer) {
	p.C.T.Helper()
	st := p.Status()
	req, err := http.NewRequest("GET", p.URL("/v1/entries"), nil)
	if err != nil {
		p.C.T.Fatal(err)
	}
	req.Header.Set("Accept", "application/x-ndjson")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		p.C.T.Fatal(err)
	}
	defer resp.Body.Close()
	var leaves []e2e.Hash
	d := json.NewDecoder(resp.Body)
	for {
		var e e2e.Entry
		if err := d.Decode(&e); err == io.EOF {
			break
		} else if err != nil {
			p.C.T.Fatal(err)
		}
		leaf := e2e.LeafHash(e.Record(p.C.T))
		if e.Seq != uint64(len(leaves)) || e2e.Unhex(p.C.T, e.LeafHash) != leaf {
			p.C.T.Fatalf("entry %d at position %d, leaf %s, want %x", e.Seq, len(leaves), e.LeafHash, leaf)
		}
		leaves = append(leaves, leaf)
	}
	if uint64(len(leaves)) < st.TreeSize || e2e.TreeRoot(leaves[:st.TreeSize]) != e2e.Unhex(p.C.T, st.Root) {
		p.C.T.Fatalf("node %d has %d entries, their root is not %s at %d", p.ID, len(leaves), st.Root, st.TreeSize)
	}
}
