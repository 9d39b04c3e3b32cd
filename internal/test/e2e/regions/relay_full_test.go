//go:build regions

package regions

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

var (
	backlogMiB  = flag.Int("backlog-mib", 1024, "size of the backlog in TestRegionsBacklog")
	backlogMbit = flag.Int("backlog-mbit", 100, "link rate in TestRegionsBacklog")
	lagSeconds  = flag.Int("lag-seconds", 30, "duration of the load in TestRegionsLag")
	lagRate     = flag.Int("lag-rate", 2000, "writes a second in TestRegionsLag")
)

// TestRegionsBacklog checks that a backlog crosses a 100 Mbit/s link once, at 80% of that rate or
// more.
func TestRegionsBacklog(t *testing.T) {
	for _, form := range []string{"log", "segments"} {
		for _, who := range []string{"returning", "new"} {
			if form == "log" && who == "new" {
				continue // an empty member starts from segments if there are any
			}
			for _, replicas := range []int{1, 3} {
				t.Run(fmt.Sprintf("%s/%s/%d", form, who, replicas), func(t *testing.T) {
					crossBacklog(t, form == "log", who == "new", replicas)
				})
			}
		}
	}
}

func crossBacklog(t *testing.T, asLog, fresh bool, replicas int) {
	bytes, line := *backlogMiB<<20, e2e.WanLink(150*time.Millisecond)
	line.Rate = *backlogMbit * 1_000_000 / 8
	env := []string{"SCRIBE_STORAGE_KEEP_LOG_BYTES=0"}
	if bytes < 256<<20 {
		env = append(env, "SCRIBE_STORAGE_WAL_FILE_BYTES=4MiB") // the last log file is never dropped
	}
	if asLog {
		env = []string{"SCRIBE_STORAGE_KEEP_LOG_BYTES=8GiB", "SCRIBE_STORAGE_KEEP_LOG_AGE=24h"}
	}
	away := e2e.Site{Name: "us", Nodes: replicas}
	if fresh {
		away.Nodes = 0
	}
	w := e2e.FormMultiRegion(t, env, e2e.Site{Name: "eu", Nodes: 3}, away)
	for _, p := range w.Regions[away.Name] {
		p.Stop()
	}
	writeNoise(w, bytes)
	leader := w.Leader(w.Regions["eu"]...)
	if !asLog {
		leader.Seal()
		e2e.Eventually(t, func() string {
			if first := leader.Status().FirstIndex; first < 32 {
				return fmt.Sprintf("the leader's log still begins at %d", first)
			}
			return ""
		})
	}
	for len(w.Regions["us"]) < replicas {
		w.AddReplica("us")
	}
	us := w.Regions["us"]
	w.SetLink("eu", "us", line)
	before, term, began := w.BytesSent("eu", "us"), leader.Status().Term, time.Now()
	for _, p := range us {
		p.Start()
	}
	done, latencies := make(chan struct{}), []time.Duration(nil)
	var writer sync.WaitGroup
	stop := sync.OnceFunc(func() { close(done); writer.Wait() })
	defer stop()
	writer.Go(func() {
		for tick := time.Tick(20 * time.Millisecond); ; {
			select {
			case <-done:
				return
			case <-tick:
				at := time.Now()
				leader.Put("meanwhile", "v")
				latencies = append(latencies, time.Since(at))
			}
		}
	})
	awaitApplied(w, e2e.WaitTimeout+3*time.Duration(bytes/line.Rate)*time.Second, us...)
	took := time.Since(began)
	stop()
	w.AwaitAgreement(w.RunningNodes()...)
	copies, share := float64(w.BytesSent("eu", "us")-before)/float64(bytes), float64(bytes)/took.Seconds()/float64(line.Rate)
	slices.Sort(latencies)
	t.Logf("%d MiB applied by all %.1f s after their start: %.0f%% of the rate, %.3f copies; the leader served %.0f MiB of segments, "+
		"and writes at p99 %v", *backlogMiB, took.Seconds(), 100*share, copies,
		leader.Process.Metric("scribe_node_snapshot_served_bytes_total")/(1<<20), latencies[len(latencies)*99/100])
	if copies > 1.05 || share < 0.8 {
		t.Error("want 1.05 copies at most, and 80% of the rate at least")
	}
	if now := leader.Status().Term; now != term {
		t.Errorf("the term went from %d to %d", term, now)
	}
	for _, p := range us {
		if installed := p.Process.Metric("scribe_node_snapshots_installed_total"); (installed == 0) != asLog {
			t.Errorf("node %d has installed %v snapshots", p.ID, installed)
		}
	}
}

// TestRegionsLag measures the time from a write's acknowledgement to its watch event, which follows
// the apply, at each replica.
func TestRegionsLag(t *testing.T) {
	const watchedEach, writers = 10, 64
	trips := map[string]time.Duration{"us": 80 * time.Millisecond, "ap": 150 * time.Millisecond}
	w := e2e.FormMultiRegion(t, nil, e2e.Site{Name: "eu", Nodes: 3}, e2e.Site{Name: "us", Nodes: 2}, e2e.Site{Name: "ap", Nodes: 2})
	w.SetLinksOf("ap", e2e.WanLink(trips["ap"]))
	w.SetLink("eu", "us", e2e.WanLink(trips["us"]))
	leader, total := w.Leader(w.Regions["eu"]...), *lagRate**lagSeconds
	acked, seen := make([]time.Time, total/watchedEach), map[*e2e.Peer][]time.Time{}
	var watchers, load sync.WaitGroup
	for name := range trips {
		awaitRelay(w, w.Regions[name]...)
		for _, p := range w.Regions[name] {
			times := make([]time.Time, len(acked))
			seen[p] = times
			watchers.Go(watchArrivals(t, p, times))
		}
	}
	due, began := make(chan int), time.Now()
	for range writers {
		load.Go(func() {
			client, value := &http.Client{Transport: &http.Transport{}}, make([]byte, 100)
			defer client.CloseIdleConnections()
			for i := range due {
				path := fmt.Sprintf("/v1/kv/lag%d/%d", i%watchedEach, i/watchedEach)
				if a, err := leader.Try(client, http.MethodPut, path, value); err != nil || a.Status >= 300 {
					t.Errorf("%s: %v, %v", path, a, err)
				} else if i%watchedEach == 0 {
					acked[i/watchedEach] = time.Now()
				}
			}
		})
	}
	for i := range len(acked) * watchedEach {
		time.Sleep(time.Until(began.Add(time.Duration(i) * time.Second / time.Duration(*lagRate))))
		due <- i
	}
	close(due)
	load.Wait()
	rate := float64(total) / time.Since(began).Seconds()
	watchers.Wait()
	if t.Logf("%.0f writes a second", rate); rate < 0.98*float64(*lagRate) {
		t.Errorf("want %d", *lagRate)
	}
	for name, trip := range trips {
		for _, p := range w.Regions[name] {
			var lags []time.Duration
			for i, at := range seen[p] {
				lags = append(lags, at.Sub(acked[i]).Round(time.Millisecond))
			}
			slices.Sort(lags)
			p99 := lags[len(lags)*99/100]
			t.Logf("node %d, %v away, relay %v: lag p50 %v, p99 %v, max %v", p.ID, trip, p.Process.Metric("scribe_node_relay"), lags[len(lags)/2],
				p99, lags[len(lags)-1])
			if p99 >= trip+100*time.Millisecond {
				t.Errorf("node %d: p99 is not below the round trip plus 100 ms", p.ID)
			}
		}
	}
}

// watchArrivals opens a watch and returns a function that records when the keys lag0/0, lag0/1, …
// appear in it.
func watchArrivals(t *testing.T, p *e2e.Peer, times []time.Time) func() {
	body, conn := p.OpenWatch("prefix=lag0/")
	_ = conn.SetDeadline(time.Now().Add(e2e.WaitTimeout + time.Duration(*lagSeconds)*time.Second))
	return func() {
		defer conn.Close()
		left := len(times)
		for lines := bufio.NewScanner(body); left > 0 && lines.Scan(); {
			var event struct{ Key string }
			var i int
			_ = json.Unmarshal(lines.Bytes(), &event) // other lines have no key
			if _, err := fmt.Sscanf(event.Key, "lag0/%d", &i); err == nil {
				times[i] = time.Now()
				left--
			}
		}
		if left > 0 {
			t.Errorf("node %d never showed %d writes", p.ID, left)
		}
	}
}
