package regions

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/reconcile"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// sideWrites records the acknowledged writes to one side of a failover. Each value is unique, and
// the two sides share some keys.
type sideWrites struct {
	t    *testing.T
	end  func()
	mu   sync.Mutex
	acks map[string]client.Receipt // by value
	// longest is the latency of the slowest write.
	longest time.Duration
}

func writeToSide(t *testing.T, side string, nodes []*e2e.Peer, writers int) *sideWrites {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	s := &sideWrites{t: t, acks: map[string]client.Receipt{}, end: func() { cancel(); running.Wait() }}
	t.Cleanup(s.end)
	for w := range writers {
		c, err := client.New([]string{nodes[w%len(nodes)].URL("")}, client.Options{})
		if err != nil {
			t.Fatal(err)
		}
		running.Go(func() {
			defer c.CloseIdleConnections()
			for i, pace := 0, time.Tick(20*time.Millisecond); ctx.Err() == nil; i++ {
				key, value := fmt.Sprintf("%s/%d/%d", []string{side, "shared"}[i%2], w, i/4), fmt.Sprintf("%s-%d-%d", side, w, i)
				began := time.Now()
				if receipt, err := c.Put(ctx, key, []byte(value), client.PutOptions{ContentType: "text/" + side}); err == nil {
					s.mu.Lock()
					s.acks[value], s.longest = receipt, max(s.longest, time.Since(began))
					s.mu.Unlock()
				}
				<-pace
			}
		})
	}
	return s
}

func (s *sideWrites) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.acks)
}

func (s *sideWrites) awaitMore(n int) {
	s.t.Helper()
	goal := s.count() + n
	testkit.Eventually(s.t, 2*time.Minute, func() string {
		if has := s.count(); has < goal {
			return fmt.Sprintf("%d of %d writes are acknowledged", has, goal)
		}
		return ""
	})
}

// untilOK retries a CLI command until it succeeds.
func untilOK(t *testing.T, env []string, args ...string) (printed string) {
	t.Helper()
	e2e.Eventually(t, func() string {
		code, out, errs := e2e.Run(t, env, "scribe", args...)
		if printed = out + errs; code != 0 {
			time.Sleep(200 * time.Millisecond) // each attempt spawns a process
			return fmt.Sprintf("scribe %v: %s", args, printed)
		}
		return ""
	})
	return printed
}

func TestFailbackAndReconcile(t *testing.T) {
	t.Parallel()
	failBackUnderLoad(t, reconcile.Unchanged, 3, 60, e2e.Condition{})
}

// failBackUnderLoad partitions and kills a region during writes, fails over, fails back, reconciles
// and checks the whole history.
func failBackUnderLoad(t *testing.T, choice reconcile.Choice, writers, lostWrites int, line e2e.Condition) {
	w := e2e.FormMultiRegion(t, []string{"SCRIBE_TIER_DIR=" + t.TempDir()}, e2e.Site{Name: "eu", Nodes: 3}, e2e.Site{Name: "us", Nodes: 2})
	eu, us := w.Regions["eu"], w.Regions["us"]
	env := []string{"SCRIBE_ENDPOINT=" + us[0].URL("")}
	lost := writeToSide(t, "eu", eu, writers)
	lost.awaitMore(10)
	eu[0].Seal()
	w.SetLinksOf("us", e2e.Condition{Cut: true})
	lost.awaitMore(lostWrites / 2)
	eu[0].Seal()
	lost.awaitMore(lostWrites / 2)
	for _, p := range eu {
		p.Kill()
	}
	lost.end()
	if choice == reconcile.None { // returning members must not make the leader lose its lease
		for _, p := range us {
			p.Stop()
			p.Start("SCRIBE_REGIONS_FENCE_AFTER=3s")
		}
	}
	untilOK(t, env, "region", "failover", "--yes")
	since := writeToSide(t, "us", us, writers)
	since.awaitMore(lostWrites / 2)

	file := filepath.Join(t.TempDir(), "tail")
	e2e.WantOutput(t, env, 1, "region failback --yes", "--without 1")
	e2e.WantOutput(t, env, 1, "region failback --yes --without 9", "node 9")
	e2e.WantOutput(t, env, 0, "region tail --from-seq 0 "+eu[0].Dir+" "+file)
	e2e.WantOutput(t, env, 1, "reconcile --append all --yes --from "+file, "--incomplete")
	e2e.WantOutput(t, env, 0, "reconcile --limit 2 --from "+file+" --from "+eu[1].Dir, "missing: ", "Nothing was changed")

	w.SetLinksOf("us", line)
	for _, p := range eu {
		p.Start()
	}
	for _, p := range eu {
		untilOK(t, env, "reconcile", "--from", p.URL(""))
	}
	began := time.Now()
	e2e.WantOutput(t, env, 0, "region failback --yes --timeout 1m", "is done")
	back := time.Now()
	e2e.WantOutput(t, env, 0, "reconcile --yes --append "+string(choice), "is recorded")
	t.Logf("failback took %v, reconcile %v", back.Sub(began), time.Since(back))
	e2e.WantOutput(t, env, 0, "reconcile --yes --append "+string(choice))
	e2e.WantOutput(t, env, 0, "region failback", "nothing to do")
	since.awaitMore(10)
	since.end()
	t.Logf("%d writes to the lost region, %d since, the slowest of them in %v", lost.count(), since.count(), since.longest)

	eu[0].Kill()
	e2e.WantOutput(t, nil, 0, "fsck "+eu[0].Dir)
	eu[0].Start()
	w.AwaitReady(w.Nodes...)
	w.AwaitRegions()
	var now client.Membership
	if err := eu[0].GetJSON("/cluster/members", &now); err != nil {
		t.Fatal(err)
	}
	for _, m := range now.Members {
		if m.Voter != (m.Region == "eu") || m.Standby {
			t.Errorf("after the failback: %+v", m)
		}
	}
	checkReconciled(t, w.ReplayAll(w.Nodes...), choice, lost.acks, since.acks)
}

func checkReconciled(t *testing.T, history []e2e.Entry, choice reconcile.Choice, lost, since map[string]client.Receipt) {
	var decision reconcile.Decision
	at, newer, last := map[string]uint64{}, map[string]bool{}, map[string]uint64{}
	for seq, e := range history {
		key, value := e.DecodedKey(t), e.DecodedValue(t)
		if strings.HasSuffix(key, "/choice") {
			_ = json.Unmarshal([]byte(value), &decision)
		}
		if e.Op != "put" || strings.HasPrefix(key, reconcile.Prefix) {
			continue
		}
		if _, twice := at[value]; twice {
			t.Errorf("%s is duplicated", value)
		}
		if at[value] = uint64(seq); strings.HasPrefix(value, "us") {
			newer[key] = true
		} else if decision.Choice != "" {
			var o reconcile.Origin
			_ = json.Unmarshal([]byte(history[seq+1].DecodedValue(t)), &o)
			r, acked := lost[value]
			if o.Key() != key || o.Origin == "" || e.ContentType != "text/eu" ||
				acked && (o.Seq != r.Seq || o.LeafHash != r.LeafHash.String() || !o.Time.Equal(r.Time)) {
				t.Errorf("%s has the origin %+v, and had the receipt %+v", value, o, r)
			}
			if choice == reconcile.None || choice == reconcile.Unchanged && newer[key] || o.Seq < last[key] {
				t.Errorf("%s was appended to %s", value, key)
			}
			last[key] = o.Seq
		}
	}
	if decision.Choice != choice || !decision.Done {
		t.Errorf("recorded: %+v", decision)
	}
	for value, r := range since {
		if at[value] != r.Seq {
			t.Errorf("%s was acknowledged as seq %d, and is at %d", value, r.Seq, at[value])
		}
	}
	for value, r := range lost {
		var w, i int
		_, _ = fmt.Sscanf(value, "eu-%d-%d", &w, &i)
		conflict := i%2 == 1 && newer[fmt.Sprintf("shared/%d/%d", w, i/4)]
		due := r.Seq < decision.From || choice == reconcile.All || choice == reconcile.Unchanged && !conflict
		if _, has := at[value]; due && !has || r.Seq >= decision.Size {
			t.Errorf("%s, seq %d of the lost region, is missing", value, r.Seq)
		}
	}
}
