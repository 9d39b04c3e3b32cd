package e2e

import (
	"fmt"
	"maps"
	"testing"
	"time"
)

// A multiRegion is a cluster spread over regions. The nodes of the first region bootstrap it and
// vote; the others are replicas.
type multiRegion struct {
	*cluster
	names   []string
	regions map[string][]*peer
}

// site is a region and the number of its nodes.
type site struct {
	name  string
	nodes int
}

// formMultiRegion starts all nodes, without link delays, and waits until each knows the region of
// every member.
func formMultiRegion(t testing.TB, env []string, sites ...site) *multiRegion {
	t.Helper()
	w := &multiRegion{cluster: newCluster(t, clusterOptions{nodes: sites[0].nodes, linked: true, env: env}), regions: map[string][]*peer{}}
	for _, p := range w.nodes {
		w.assignRegion(p, sites[0].name)
	}
	w.startAll()
	w.awaitReady(w.nodes...)
	for _, s := range sites[1:] {
		for range s.nodes {
			w.addReplica(s.name).start()
		}
	}
	w.awaitReady(w.nodes...)
	w.awaitRegions()
	return w
}

// addReplica configures a learner in a region.
func (w *multiRegion) addReplica(region string) *peer {
	p := w.addJoiner(w.nodes[0])
	p.ownEnv = append(p.ownEnv, "SCRIBE_CLUSTER_LEARNER=true", "SCRIBE_NETWORK_ADVERTISE_RAFT="+p.raft)
	w.assignRegion(p, region)
	return p
}

func (w *multiRegion) assignRegion(p *peer, region string) {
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
func (w *multiRegion) awaitRegions() {
	w.t.Helper()
	want := map[uint64]string{}
	for name, nodes := range w.regions {
		for _, p := range nodes {
			want[p.id] = name
		}
	}
	for _, p := range w.runningNodes() {
		eventually(w.t, func() string {
			var response struct {
				Members []struct {
					NodeID uint64 `json:"node_id"`
					Region string
				}
			}
			if err := p.getJSON("/cluster/members", &response); err != nil {
				return err.Error()
			}
			got := map[uint64]string{}
			for _, m := range response.Members {
				got[m.NodeID] = m.Region
			}
			if !maps.Equal(got, want) {
				return fmt.Sprintf("node %d shows the regions %v, want %v", p.id, got, want)
			}
			return ""
		})
	}
}

// wanLink returns a link condition with the given round-trip time, some jitter and some loss.
func wanLink(roundTrip time.Duration) condition {
	return condition{delay: roundTrip / 2, jitter: 5 * time.Millisecond, loss: 0.001}
}

// setLink sets the condition of both directions between two regions.
func (w *multiRegion) setLink(a, b string, line condition) {
	w.links.setBetween(w.regions[a], w.regions[b], line)
}

// setLinksOf sets the condition of the links between one region and all others.
func (w *multiRegion) setLinksOf(region string, line condition) {
	for _, other := range w.names {
		if other != region {
			w.setLink(region, other, line)
		}
	}
}

// bytesSent returns the number of bytes sent from one region to another.
func (w *multiRegion) bytesSent(from, to string) int64 {
	w.links.mu.Lock()
	defer w.links.mu.Unlock()
	return w.links.carried[direction{w.regions[from][0].id, w.regions[to][0].id}]
}
