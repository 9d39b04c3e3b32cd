package sim

import (
	"slices"
	"testing"
	"time"
)

// TestSlowDisks slows down the disks of an otherwise healthy cluster under load.
func TestSlowDisks(t *testing.T) {
	const slow, crawling = 300 * time.Millisecond, 3 * time.Second
	const leader, follower, other = 0, 1, 2 // the roles before the fault
	for _, c := range []struct {
		name      string
		syncTimes []time.Duration // by role
		settling  time.Duration
		handovers uint64
		isServing bool
		unready   []int
	}{
		{"frozen leader", []time.Duration{frozen, 0, 0}, 4 * time.Second, 1, true, []int{leader}},
		{"frozen follower", []time.Duration{0, frozen, 0}, 4 * time.Second, 0, true, []int{follower}},
		{"frozen leader of slow followers", []time.Duration{frozen, slow / 3, slow / 3}, 6 * time.Second, 1, true, []int{leader}},
		{"frozen leader and follower", []time.Duration{frozen, frozen, 0}, 4 * time.Second, 0, false, nil},
		{"frozen followers", []time.Duration{0, frozen, frozen}, 4 * time.Second, 0, false, nil},
		{"two of five frozen", []time.Duration{frozen, 0, frozen, 0, 0}, 4 * time.Second, 1, true, []int{leader, other}},
		{"all frozen", []time.Duration{frozen, frozen, frozen}, 4 * time.Second, 0, false, nil},
		{"frozen single node", []time.Duration{frozen}, 4 * time.Second, 0, false, nil},
		{"slow leader", []time.Duration{slow, 0, 0}, 15 * time.Second, 1, true, nil},
		{"slightly slow leader", []time.Duration{slow / 10, 0, 0}, 15 * time.Second, 0, true, nil},
		{"slow follower", []time.Duration{0, slow, 0}, 15 * time.Second, 0, true, nil},
		{"all slow", []time.Duration{2 * slow, slow, slow}, 30 * time.Second, 0, true, nil},
		{"all crawling", []time.Duration{crawling, crawling, crawling}, 60 * time.Second, 0, true, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			const observed = 12 * time.Second
			w := newWorld(Config{Seed: 1, Alter: func(p *Plan) {
				p.Bootstrap, p.Store, p.Protect, p.Clocks = BootstrapPlan{}, StorePlan{}, KeysPlan{}, 0
				p.Rate, p.Bandwidth = [classes]float64{}, 0
				p.Nodes, p.Election, p.Clients, p.Think = len(c.syncTimes), 5, 6, 100*time.Millisecond
			}})
			w.runFor(4 * time.Second)
			first := w.leader()
			machines := slices.Concat(w.nodes[first.index:], w.nodes[:first.index])
			term := first.node.Status().Term
			for role, r := range machines {
				r.disk.slow = newSlowness(w.now+c.settling+observed+time.Second, c.syncTimes[role])
			}

			w.runFor(c.settling)
			settled := w.leader().node.Status()
			w.runFor(observed)
			last := w.leader().node.Status()
			if settled.Term != term+c.handovers || last.Term != settled.Term {
				t.Errorf("the terms are %d, %d and %d, want %d handovers", term, settled.Term, last.Term, c.handovers)
			}
			if isServing := last.TreeSize > settled.TreeSize; isServing != c.isServing {
				t.Errorf("the ledger grows from %d to %d entries", settled.TreeSize, last.TreeSize)
			}
			for role, r := range machines {
				st, syncTime := r.node.Status(), c.syncTimes[role]
				isWarningRight := syncTime == crawling || (st.WarningCode == "disk_stalled") == (syncTime == frozen)
				if st.Ready == slices.Contains(c.unready, role) || !isWarningRight {
					t.Errorf("machine %d: ready %v, warning %q", role, st.Ready, st.Warning)
				}
			}
			if _, err := w.finish(); err != nil {
				t.Error(err)
			}
		})
	}
}
