package e2e

import (
	"fmt"
	"maps"
	"testing"
	"time"
)

// world is a cluster whose nodes stand in regions. The nodes of the first region found it and vote; the others are replicas.
type world struct {
	*cluster
	names   []string
	regions map[string][]*peer
}

// site is a region and the number of its nodes.
type site struct {
	name  string
	nodes int
}

// formWorld starts all nodes, without distances, and waits until each knows where all stand.
func formWorld(t testing.TB, env []string, sites ...site) *world {
	t.Helper()
	w := &world{cluster: newCluster(t, clusterOptions{nodes: sites[0].nodes, linked: true, env: env}), regions: map[string][]*peer{}}
	for _, p := range w.nodes {
		w.settle(p, sites[0].name)
	}
	w.startAll()
	w.awaitReady(w.nodes...)
	for _, s := range sites[1:] {
		for range s.nodes {
			w.replica(s.name).start()
		}
	}
	w.awaitReady(w.nodes...)
	w.awaitRegions()
	return w
}

// replica makes a place for a learner in a region.
func (w *world) replica(region string) *peer {
	p := w.joiner(w.nodes[0])
	p.ownEnv = append(p.ownEnv, "SCRIBE_CLUSTER_LEARNER=true", "SCRIBE_NETWORK_ADVERTISE_RAFT="+p.raft)
	w.settle(p, region)
	return p
}

func (w *world) settle(p *peer, region string) {
	if len(w.regions[region]) == 0 {
		w.names = append(w.names, region)
	}
	w.regions[region] = append(w.regions[region], p)
	p.args = append(p.args, "--region", region)
	w.links.mu.Lock()
	defer w.links.mu.Unlock()
	w.links.site[p.id] = w.regions[region][0].id
}

// awaitRegions waits until every running node shows each member in its region.
func (w *world) awaitRegions() {
	w.t.Helper()
	want := map[uint64]string{}
	for name, nodes := range w.regions {
		for _, p := range nodes {
			want[p.id] = name
		}
	}
	for _, p := range w.up() {
		eventually(w.t, func() string {
			var answer struct {
				Members []struct {
					NodeID uint64 `json:"node_id"`
					Region string
				}
			}
			if err := p.ask("/cluster/members", &answer); err != nil {
				return err.Error()
			}
			got := map[uint64]string{}
			for _, m := range answer.Members {
				got[m.NodeID] = m.Region
			}
			if !maps.Equal(got, want) {
				return fmt.Sprintf("node %d shows the regions %v, want %v", p.id, got, want)
			}
			return ""
		})
	}
}

// ocean is a line with that round trip, some jitter and some loss.
func ocean(roundTrip time.Duration) condition {
	return condition{delay: roundTrip / 2, jitter: 5 * time.Millisecond, loss: 0.001}
}

// apart sets the line between two regions, both ways.
func (w *world) apart(a, b string, line condition) { w.links.between(w.regions[a], w.regions[b], line) }

// around sets the lines between one region and all others.
func (w *world) around(region string, line condition) {
	for _, other := range w.names {
		if other != region {
			w.apart(region, other, line)
		}
	}
}

// carried is how many bytes have gone from one region to another.
func (w *world) carried(from, to string) int64 {
	w.links.mu.Lock()
	defer w.links.mu.Unlock()
	return w.links.carried[direction{w.regions[from][0].id, w.regions[to][0].id}]
}
