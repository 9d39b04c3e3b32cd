//go:build netns && linux

package cluster

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

var (
	formings   = flag.Int("formings", 100, "number of ledgers that TestNetnsThree forms with each discovery method")
	formWithin = flag.Duration("form-within", 3*time.Second, "time limit for forming a ledger, from the last start")
)

// lanSeeds lists the first n addresses of a lan.
func lanSeeds(n int) string {
	var seeds []string
	for i := range n {
		seeds = append(seeds, fmt.Sprintf("10.77.0.%d:9001", i+1))
	}
	return "SCRIBE_DISCOVERY_SEEDS=" + strings.Join(seeds, ",")
}

// startAtRandom starts empty nodes in random order, at most most apart, and returns the time of the
// last start.
func (l *lan) startAtRandom(t *testing.T, most time.Duration, env ...string) (last time.Time) {
	for n, i := range rand.Perm(len(l.hosts)) {
		if err := os.RemoveAll(l.hosts[i].data); err != nil {
			t.Fatal(err)
		}
		if n > 0 {
			time.Sleep(rand.N(most) >> rand.N(6))
		}
		last = time.Now()
		l.hosts[i].start(t, env...)
	}
	return last
}

func awaitHosts(t *testing.T, voters int, hosts []*lanHost) {
	t.Helper()
	for _, h := range hosts {
		h.AwaitLine("serving")
	}
	e2e.Eventually(t, func() string {
		var all []e2e.ClusterStatus
		for _, h := range hosts {
			all = append(all, h.status())
		}
		return e2e.CheckOneLedger(t, voters, all)
	})
}

func awaitDetail(t *testing.T, text string, hosts []*lanHost) {
	t.Helper()
	for _, h := range hosts {
		e2e.Eventually(t, func() string {
			if st := h.status(); !strings.Contains(st.Detail, text) {
				return fmt.Sprintf("no %q in %+v", text, st)
			}
			return ""
		})
	}
}

func TestNetnsThree(t *testing.T) {
	for way, env := range map[string][]string{"broadcast": nil, "seeds": {lanSeeds(5)}} { // two of the seeds do not exist
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			l := newLAN(t, 3, 3)
			var took []time.Duration
			for i := range *formings {
				t.Run(fmt.Sprint(i), func(t *testing.T) {
					last := l.startAtRandom(t, 1500*time.Millisecond, env...)
					awaitHosts(t, 3, l.hosts)
					d := time.Since(last).Round(time.Millisecond)
					if took = append(took, d); d > *formWithin {
						t.Errorf("all were ready %v after the last start", d)
					}
				})
			}
			if slices.Sort(took); len(took) > 0 {
				t.Logf("%s: %d ledgers; from the last start: median %v, longest %v", way, len(took), took[len(took)/2], took[len(took)-1])
			}
		})
	}
}

func TestNetnsMore(t *testing.T) {
	for name, c := range map[string]struct {
		hosts, voters int
		env           string
	}{
		"five initial members": {5, 5, "SCRIBE_CLUSTER_EXPECT=5"},
		"five by seeds":        {5, 5, lanSeeds(2)},
		"six concurrently":     {6, 3, "SCRIBE_CLUSTER_VOTERS=3"},
		"multicast":            {3, 3, "SCRIBE_DISCOVERY_MULTICAST=true"},
		"IPv6 multicast":       {3, 3, "SCRIBE_DISCOVERY_MULTICAST=ff02::9001"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLAN(t, c.hosts, c.hosts)
			l.startAtRandom(t, 50*time.Millisecond, c.env)
			awaitHosts(t, c.voters, l.hosts)
		})
	}
}

func TestNetnsHalves(t *testing.T) {
	for name, c := range map[string]struct {
		hosts, left int
		env         []string
		apart       string // status of the right half during the partition
	}{
		"two and two":             {4, 2, nil, "2 of the 3"},
		"three and two":           {5, 3, nil, "2 of the 3"},
		"three and three, listed": {6, 3, []string{lanSeeds(6)}, "3 known nodes do not respond"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLAN(t, c.hosts, c.left)
			l.setTrunk("down")
			l.startAtRandom(t, 50*time.Millisecond, c.env...)
			if awaitDetail(t, c.apart, l.hosts[c.left:]); c.hosts == 5 {
				awaitHosts(t, 3, l.hosts[:3])
			}
			l.setTrunk("up")
			awaitHosts(t, c.hosts, l.hosts)
		})
	}
}

// TestNetnsTwoLedgersAreReported checks that two isolated groups of three bootstrap two ledgers,
// and that all nodes report this once the groups are connected.
func TestNetnsTwoLedgersAreReported(t *testing.T) {
	l := newLAN(t, 6, 3)
	l.setTrunk("down")
	l.startAtRandom(t, 50*time.Millisecond)
	awaitHosts(t, 3, l.hosts[:3])
	awaitHosts(t, 3, l.hosts[3:])
	l.setTrunk("up")
	awaitDetail(t, "two ledgers have the name scribe", l.hosts)
	l.hosts[0].AwaitLine("another ledger has the same cluster name")
}

// TestNetnsDNS models the pods of a headless service: DNS is empty at first, and after a restart
// the same names have new addresses.
func TestNetnsDNS(t *testing.T) {
	for _, name := range []string{"all.test", "_raft._tcp.test"} {
		t.Run(name, func(t *testing.T) {
			l := newLAN(t, 3, 3)
			base := l.serveDNS()
			start := func() {
				for i, h := range l.hosts {
					h.start(t, "SCRIBE_DISCOVERY_DNS="+name, fmt.Sprintf("SCRIBE_NETWORK_ADVERTISE_RAFT=n%d.test:9001", i))
				}
			}
			start()
			awaitDetail(t, "an empty result is not enough to bootstrap", l.hosts)
			base.Store(1)
			awaitHosts(t, 3, l.hosts)
			before := l.hosts[2].status()
			for i, h := range l.hosts {
				h.Kill()
				l.ip("-n %s addr flush dev eth0", h.name)
				l.ip("-n %s addr add 10.77.0.%d/24 dev eth0", h.name, 11+i)
			}
			base.Store(11)
			start()
			awaitHosts(t, 3, l.hosts)
			if st := l.hosts[2].status(); st.ClusterID != before.ClusterID || st.NodeID != 3 {
				t.Errorf("before %+v, after %+v", before, st)
			}
		})
	}
}
