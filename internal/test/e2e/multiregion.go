package e2e

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"
)

// A MultiRegion is a cluster spread over regions. The nodes of the first region bootstrap it and
// vote; the others are replicas.
type MultiRegion struct {
	*Cluster
	names   []string
	Regions map[string][]*Peer
}

// Site is a region and the number of its nodes.
type Site struct {
	Name  string
	Nodes int
}

// FormMultiRegion starts all nodes, without link delays, and waits until each knows the region of
// every member.
func FormMultiRegion(t testing.TB, env []string, sites ...Site) *MultiRegion {
	t.Helper()
	return FormMultiRegionWith(t, ClusterOptions{Env: env}, sites...)
}

// FormMultiRegionWith is like FormMultiRegion. It sets the options Nodes and Linked itself.
func FormMultiRegionWith(t testing.TB, o ClusterOptions, sites ...Site) *MultiRegion {
	t.Helper()
	o.Nodes, o.Linked = sites[0].Nodes, true
	w := &MultiRegion{Cluster: NewCluster(t, o), Regions: map[string][]*Peer{}}
	for _, p := range w.Nodes {
		w.assignRegion(p, sites[0].Name)
	}
	w.StartAll()
	w.AwaitReady(w.Nodes...)
	for _, s := range sites[1:] {
		for range s.Nodes {
			w.AddReplica(s.Name).Start()
		}
	}
	w.AwaitReady(w.Nodes...)
	w.AwaitRegions()
	return w
}

// AddReplica configures a learner in a region.
func (w *MultiRegion) AddReplica(region string) *Peer {
	p := w.AddJoiner(w.Nodes[0])
	p.OwnEnv = append(p.OwnEnv, "SCRIBE_CLUSTER_LEARNER=true", "SCRIBE_NETWORK_ADVERTISE_RAFT="+p.Raft)
	w.assignRegion(p, region)
	return p
}

func (w *MultiRegion) assignRegion(p *Peer, region string) {
	if len(w.Regions[region]) == 0 {
		w.names = append(w.names, region)
	}
	w.Regions[region] = append(w.Regions[region], p)
	p.Args = append(p.Args, "--region", region)
	w.Links.mu.Lock()
	defer w.Links.mu.Unlock()
	w.Links.site[p.ID] = w.Regions[region][0].ID
}

// AwaitRegions waits until every running node shows each member in its region.
func (w *MultiRegion) AwaitRegions() {
	w.T.Helper()
	want := map[uint64]string{}
	for name, nodes := range w.Regions {
		for _, p := range nodes {
			want[p.ID] = name
		}
	}
	for _, p := range w.RunningNodes() {
		Eventually(w.T, func() string {
			var response struct {
				Members []struct {
					NodeID uint64 `json:"node_id"`
					Region string
				}
			}
			if err := p.GetJSON("/cluster/members", &response); err != nil {
				return err.Error()
			}
			got := map[uint64]string{}
			for _, m := range response.Members {
				got[m.NodeID] = m.Region
			}
			if !maps.Equal(got, want) {
				return fmt.Sprintf("node %d shows the regions %v, want %v", p.ID, got, want)
			}
			return ""
		})
	}
}

// WanLink returns a link condition with the given round-trip time, some jitter and some loss.
func WanLink(roundTrip time.Duration) Condition {
	return Condition{Delay: roundTrip / 2, jitter: 5 * time.Millisecond, loss: 0.001}
}

// SetLink sets the condition of both directions between two regions.
func (w *MultiRegion) SetLink(a, b string, line Condition) {
	w.Links.SetBetween(w.Regions[a], w.Regions[b], line)
}

// SetLinksOf sets the condition of the links between one region and all others.
func (w *MultiRegion) SetLinksOf(region string, line Condition) {
	for _, other := range w.names {
		if other != region {
			w.SetLink(region, other, line)
		}
	}
}

// BytesSent returns the number of bytes sent from one region to another.
func (w *MultiRegion) BytesSent(from, to string) int64 {
	w.Links.mu.Lock()
	defer w.Links.mu.Unlock()
	return w.Links.carried[direction{w.Regions[from][0].ID, w.Regions[to][0].ID}]
}

// LoseRegion points the sample's commands at a replica in us whose only voter is down.
func (s *Sample) LoseRegion() {
	w := FormMultiRegion(s.T, SmallFiles(), Site{"eu", 1}, Site{"us", 1})
	w.Nodes[0].Kill()
	AwaitNoLeader(w.Nodes[1])
	s.Env = append(s.Env, "SCRIBE_ENDPOINT="+w.Nodes[1].URL(""))
}

func AwaitNoLeader(nodes ...*Peer) {
	for _, p := range nodes {
		p.AwaitHealthWith(`"leader":0`)
	}
}

func (p *Peer) AwaitHealthWith(text string) {
	p.T.Helper()
	Eventually(p.T, func() string {
		a, err := p.Try(PlainClient(), "GET", "/health", nil, "Connection", "close")
		if err != nil {
			return err.Error()
		}
		if !strings.Contains(string(a.Body), text) {
			return fmt.Sprintf("/health of node %d does not contain %q: %s", p.ID, text, a.Body)
		}
		return ""
	})
}
