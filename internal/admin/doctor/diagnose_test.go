package doctor

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/cluster/runbook"
)

// healthy returns a cluster of three with node 1 as leader.
func healthy() *Facts {
	f := &Facts{}
	for id := uint64(1); id <= 3; id++ {
		s := &client.Status{NodeID: id, ClusterID: "c", Status: "ok", Leader: 1}
		for m := uint64(1); m <= 3; m++ {
			s.Members = append(s.Members, client.Member{NodeID: m, HTTPAddr: fmt.Sprint("h:", m), RaftAddr: fmt.Sprint("r:", m), Voter: true, Healthy: id == 1})
		}
		f.Nodes = append(f.Nodes, Node{URL: fmt.Sprint("http://h:", id), Status: s,
			Health: &Health{Health: client.Health{Status: "ok", NodeID: id, Role: "follower", Leader: 1}}})
	}
	return f
}

func (f *Facts) setStatus(id int, status, code, detail string) *Health {
	n := f.Nodes[id-1]
	n.Health.Status, n.Status.Status, n.Health.Code, n.Health.Detail = status, status, code, detail
	return n.Health
}

func (f *Facts) leaderless(ids ...int) {
	for _, id := range ids {
		h := f.setStatus(id, "not_ready", "no_leader", "this node knows of no leader")
		h.Leader, f.Nodes[id-1].Status.Leader, h.Signing.Problem = 0, 0, "nobody signs"
	}
}

func (f *Facts) silent(ids ...int) {
	for _, id := range ids {
		f.Nodes[id-1] = Node{URL: f.Nodes[id-1].URL, Failure: "connection refused"}
	}
}

func (f *Facts) down(ids ...int) {
	for _, id := range ids {
		f.Nodes[0].Status.Members[id-1].Healthy = false
	}
	f.silent(ids...)
}

func (f *Facts) addCorruptDisk(cluster string) {
	f.Local = &Local{Dir: "/d", NodeID: 3, ClusterID: cluster, Stopped: true, Damage: []string{"a", "b"}}
}

// setRegion moves nodes to a region, with r as node 1's view of it.
func (f *Facts) setRegion(r client.Region, ids ...int) {
	r.Name, r.Voters = "us", len(ids)
	for _, id := range ids {
		f.Nodes[0].Status.Members[id-1].Region = r.Name
	}
	f.Nodes[0].Status.Regions = &client.Regions{List: []client.Region{r}, Notices: []client.RegionNotice{{Kind: "majority"}}}
}

func TestDiagnose(t *testing.T) {
	destructive := regexp.MustCompile(`\b(recover|failover|restore|leave|confirm|rm|mv)\b`)
	for _, c := range []struct {
		name   string
		change func(*Facts)
		want   string // the findings and their destructive steps
	}{
		{"all is well", func(*Facts) {}, ""},
		{"one is down", func(f *Facts) { f.down(3) }, "warning A member is down;"},
		{"the leader reaches a node that doctor cannot", func(f *Facts) { f.silent(3) }, "warning A node cannot be asked;"},
		{"only a follower responds, and it has a leader", func(f *Facts) { f.silent(1, 3) }, "warning A node cannot be asked;"},
		{"one is cut off", func(f *Facts) { f.leaderless(3) }, "warning A member is down;"},
		{"one is cut off, and the leader is silent here", func(f *Facts) { f.silent(1); f.leaderless(2) }, "warning A member is down;warning A node cannot be asked;"},
		{"two are down", func(f *Facts) { f.down(2, 3); f.leaderless(1) }, "critical A majority is lost;recover"},
		{"the survivor is in contact with an unreachable node", func(f *Facts) {
			f.down(2, 3)
			f.leaderless(1)
			f.Nodes[0].Status.Members[1].Liveness = "alive"
		}, "critical A majority is lost;"},
		{"a far region", func(f *Facts) { f.setRegion(client.Region{Heard: 1, Lag: &client.RegionLag{Seconds: 1}}, 3) }, "notice Votes and regions;"},
		{"a region lags", func(f *Facts) { f.setRegion(client.Region{Heard: 1, Lag: &client.RegionLag{Seconds: 31}}, 3) },
			"warning A region is behind;notice Votes and regions;"},
		{"a region is cut off", func(f *Facts) { f.leaderless(3); f.setRegion(client.Region{}, 3) }, "warning A region is behind;notice Votes and regions;"},
		{"the voters' region is lost", func(f *Facts) { f.down(2, 3); f.leaderless(1); f.setRegion(client.Region{}, 2, 3) }, "critical A majority is lost;failover"},
		{"a fenced node, on its machine", func(f *Facts) {
			f.Nodes = append(f.Nodes, healthy().Nodes[0])
			f.setStatus(4, "failed", "fenced", "this node is fenced")
			f.Nodes[3].Status.ClusterID, f.Local = "x", &Local{Dir: "/d", NodeID: 1, ClusterID: "x"}
		}, "warning A fail-over;"},
		{"a removed node failed over", func(f *Facts) {
			h := f.setStatus(3, "failed", "fenced", "this node is fenced")
			h.Code, h.Tier.Section = "failover_void", Section{Problem: "diverged", Code: "store_unavailable"}
		}, "warning A fail-over;"},
		{"the sweep is held", func(f *Facts) { f.Nodes[0].Health.Tier.Section = Section{Problem: "kept", Code: "sweep_held"} }, "warning The sweep is held;"},
		{"a fail-over was cut short", func(f *Facts) { f.setStatus(3, "failed", "failover_pending", "this node is promised to a fail-over") }, "warning A fail-over;failover"},
		{"codes decide, whatever the messages say", func(f *Facts) {
			h := f.setStatus(1, "degraded", "fenced", "this node is fenced")
			h.Code, h.WritesRejected = "disk_full", true
			h.Tier.Section = Section{Problem: "reworded", Code: "disk_full"}
			f.setStatus(2, "failed", "failover_pending", "reworded")
			f.Nodes[2].Health.Tier.Section = Section{Problem: "reworded", Code: "store_is_backup"}
		}, "critical A full disk;warning A fail-over;failoverwarning A restore elsewhere;"},
		{"a code of a newer version", func(f *Facts) { f.setStatus(3, "degraded", "new", "the disk is full") }, "warning Any other fault;"},
		{"an upgrade waits", func(f *Facts) { f.Nodes[0].Status.Upgrade = &client.Upgrade{State: "unconfirmed"} }, "notice An upgrade is not finished;confirm"},
		{"a tenant cuts through a book", func(f *Facts) {
			f.Nodes[0].Status.SplitBooks = []client.SplitBook{{Records: "transfers/", Tenant: "acme"}}
		}, "warning A tenant owns a part of a book;"},
		{"a book has no decided_by", func(f *Facts) {
			f.Nodes[0].UndecidedBooks = []string{"transfers/"}
		}, "notice The node does not decide a book;"},
		{"a voter died while another was leaving", func(f *Facts) {
			f.down(3)
			f.leaderless(1, 2)
			f.Nodes[1].Status.LastIndex, f.Nodes[1].Status.Members[1].Joint = 1, "outgoing"
		}, "critical A majority is lost;recover"},
		{"the leaving voter died", func(f *Facts) {
			f.down(3)
			f.leaderless(1, 2)
			f.Nodes[0].Status.Members[2].Joint = "outgoing"
		}, "critical A majority is lost;"},
		{"a node does not know yet that its peer is fenced", func(f *Facts) {
			f.down(3)
			f.leaderless(1, 2)
			f.setStatus(2, "failed", "fenced", "this node is fenced")
		}, "critical A majority is lost;warning A fail-over;"},
		{"two fail-overs are outstanding", func(f *Facts) {
			f.Nodes[0].Status.Absent = []client.AbsentMember{{NodeID: 4, Voter: true}, {NodeID: 5, Voter: true}}
		}, "notice A fail-over;"},
		{"the store lacks segments", func(f *Facts) {
			f.setStatus(1, "degraded", "archive_incomplete", "gap").Tier.Section = Section{"gap", "archive_incomplete"}
		}, "warning The archive is incomplete;"},
		{"all run without a leader", func(f *Facts) { f.leaderless(1, 2, 3) }, "critical A majority is lost;"},
		{"no node responds", func(f *Facts) { f.silent(1, 2, 3) }, "critical A node cannot be asked;"},
		{"a protected survivor takes no key", func(f *Facts) {
			f.down(2, 3)
			f.leaderless(1)
			f.Nodes[0].Status, f.Nodes[0].Health.Detail, f.Nodes[0].Failure = nil, "", "no_leader"
		}, "critical A majority is lost;"},
		{"one has moved", func(f *Facts) { f.leaderless(1, 2, 3); f.Nodes[2].Status.Members[2].RaftAddr = "new:3" }, "critical A majority is lost;"},
		{"the local one has moved, and the others serve", func(f *Facts) {
			f.down(3)
			f.Local = &Local{Dir: "/d", NodeID: 3, ClusterID: "c", Stopped: true, Moved: "moved"}
		}, "warning A node does not start;"},
		{"certificates have expired", func(f *Facts) {
			f.leaderless(1, 2, 3)
			for _, n := range f.Nodes {
				n.Health.ClusterCertificate = Section{"the certificate expired on Monday", "certificate_expired"}
			}
		}, "critical A certificate expires;"},
		{"full disks with their effects, and lesser things", func(f *Facts) {
			h := f.setStatus(1, "degraded", "disk_full", "writes are refused: the disk is full")
			h.WritesRejected, h.Clock.Problem = true, "wrong"
			f.setStatus(2, "degraded", "disk_full", "no space for the next log file").Tier.Section = Section{"fetch: no space left on device", "disk_full"}
			f.Nodes[2].Health.Signing.Problem, f.Nodes[2].Health.Open = "nobody signs", "open"
		}, "critical A full disk;warning A wrong clock;notice A port is open;"},
		{"a follower's disk stalls", func(f *Facts) { f.setStatus(2, "degraded", "disk_stalled", "stalled") }, "warning A stalled disk;"},
		{"a member cannot apply without the store", func(f *Facts) {
			f.setStatus(2, "degraded", "store_unavailable", "this node cannot apply its log")
		}, "warning The store is away;"},
		{"the leader's disk stalls, with its effect", func(f *Facts) {
			f.setStatus(1, "degraded", "disk_stalled", "stalled")
			f.Nodes[2].Health.Signing.Problem = "nobody signs"
		}, "critical A stalled disk;"},
		{"a section that degrades a node is reported once", func(f *Facts) {
			h := f.setStatus(1, "degraded", "disk_error", "upload: no space in the bucket")
			h.Tier.Code, h.Tier.Problem, h.Signing.Problem = "disk_error", h.Detail, "nobody signs"
		}, "warning The store is away;warning Checkpoints are not signed;"},
		{"this machine's node was removed", func(f *Facts) { f.Local = &Local{Dir: "/d", NodeID: 4, ClusterID: "c", Stopped: true} },
			"warning The cluster refuses a node;mv"},
		{"this machine's node ID was reused", func(f *Facts) { f.addCorruptDisk("c") }, "warning The cluster refuses a node;mv"},
		{"another ledger lists a node", func(f *Facts) { f.setStatus(3, "failed", "other_ledger", "longer") }, "critical Two clusters answer;"},
		{"corruption with a leader", func(f *Facts) { f.down(3); f.addCorruptDisk("c") }, "warning A damaged disk;leave"},
		{"corruption without a leader", func(f *Facts) { f.silent(1, 2, 3); f.addCorruptDisk("c") }, "critical A damaged disk;"},
		{"corruption in another cluster", func(f *Facts) { f.down(3); f.addCorruptDisk("x") }, "warning A damaged disk;warning Two clusters answer;warning A member is down;"},
		{"an empty directory beside a cluster", func(f *Facts) { f.Local = &Local{Dir: "/d", Empty: true, Stopped: true} }, ""},
		{"two clusters", func(f *Facts) { f.Nodes = append(f.Nodes, healthy().Nodes[0]); f.Nodes[3].Status.ClusterID = "x" }, "critical Two clusters answer;"},
		{"a copy runs beside its original", func(f *Facts) {
			f.Nodes = append(f.Nodes, healthy().Nodes[0])
			f.Nodes[3].URL, f.Nodes[3].Status.Members[0].RaftAddr = "http://copy:1", "copy:1"
		}, "critical A data directory is a copy;"},
		{"one node responds at two URLs", func(f *Facts) { f.Nodes = append(f.Nodes, healthy().Nodes[0]); f.Nodes[3].URL = "http://proxy" }, ""},
		{"a rival cluster is detected", func(f *Facts) { f.setStatus(2, "degraded", "name_conflict", "two ledgers have the name x") }, "critical Two clusters answer;"},
		{"an unknown fault", func(f *Facts) { f.setStatus(2, "failed", "other", "odd\x1b[2J") }, "warning Any other fault;"},
	} {
		f := healthy()
		c.change(f)
		report, got := Diagnose(*f), ""
		for _, finding := range report.Findings {
			got += fmt.Sprintf("%s %s;", finding.Urgency, finding.Heading)
			if len(finding.Steps) == 0 {
				t.Errorf("%s: %q has no step", c.name, finding.Problem)
			}
			for _, s := range finding.Steps {
				got += destructive.FindString(s.Command)
				if destructive.MatchString(s.Command) && !strings.HasPrefix(s.Do, "Only if") || strings.Contains(s.Command, "--yes") {
					t.Errorf("%s: %+v has no condition", c.name, s)
				}
			}
		}
		if got != c.want || strings.Contains(report.String(), "\x1b") {
			t.Errorf("%s: %s, want %s\n%q", c.name, got, c.want, report)
		}
	}
}

func TestFullVoterIsPointedToLargerDisks(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Facts)
		want   bool
	}{
		"a voter": {func(*Facts) {}, true},
		"a learner": {func(f *Facts) {
			for _, n := range f.Nodes {
				n.Status.Members[0].Voter = false
			}
		}, false},
	} {
		f := healthy()
		f.setStatus(1, "degraded", "disk_full", "the disk is full")
		c.change(f)
		if report := Diagnose(*f).String(); strings.Contains(report, "docs/runbook.md#move-to-larger-disks") != c.want {
			t.Errorf("%s:\n%s", name, report)
		}
	}
}

// A restart would drop the keys that a node still has.
func TestNoRestartForTheKeyStore(t *testing.T) {
	if _, steps := new(diagnosis).adviceFor(runbook.KeyStore, 1, "http://h:1"); len(steps) == 0 || strings.Contains(fmt.Sprint(steps), "restart") {
		t.Errorf("the steps are %v", steps)
	}
}

// A Raft port fails the TLS handshake as an HTTP port does that requires a client certificate.
func TestRejectedHandshakeSuggestsTheHTTPPort(t *testing.T) {
	report := Diagnose(Facts{Nodes: []Node{{URL: "https://h:9001", Failure: "tls: certificate required", Barred: true}}})
	if !strings.Contains(report.String(), "not their Raft ports") {
		t.Errorf("the report does not mention the Raft port:\n%s", report)
	}
}

func TestTwoClustersAfterAFailover(t *testing.T) {
	for survivor, want := range map[uint64]bool{3: true, 9: false} { // node 9 was removed, so its failover is void
		f := healthy()
		f.silent(3)
		f.Nodes = append(f.Nodes, Node{URL: "http://new:1", Health: &Health{Health: client.Health{Status: "ok", NodeID: survivor}},
			Status: &client.Status{NodeID: survivor, ClusterID: "new", Absent: []client.AbsentMember{{NodeID: 1, HTTPAddr: "h:1"}}}})
		got := false
		for _, finding := range Diagnose(*f).Findings {
			for _, s := range finding.Steps {
				got = got || strings.Contains(s.Do, "failed over to cluster new") && strings.HasSuffix(s.Command, "http://new:1")
			}
		}
		if got != want {
			t.Errorf("node %d: clients are directed to the new cluster: %v", survivor, got)
		}
	}
}

// A recovery loses the entries that only replicas have, and does not fence the other members.
func TestNoRecoveryBesideReplicas(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Facts)
		want   string // the last command
	}{
		"a voter responds":    {func(*Facts) {}, "scribe region failover --endpoint http://h:3"},
		"the replica is down": {func(f *Facts) { f.silent(3) }, "scribe region failover --endpoint REPLICA"},
		"a voter has no data": {func(f *Facts) { f.setStatus(1, "failed", "rejected", "new") }, "scribe region failover --endpoint http://h:3"},
		"it has failed over": {func(f *Facts) {
			f.Nodes[2].Status = &client.Status{NodeID: 3, ClusterID: "new", Absent: []client.AbsentMember{{NodeID: 1, HTTPAddr: "h:1"}}}
		}, "scribe doctor --endpoint SURVIVOR"},
	} {
		f := healthy()
		for _, n := range f.Nodes {
			m := n.Status.Members
			m[0].Region, m[1].Region, m[2].Region, m[2].Voter = "eu", "eu", "us", false
		}
		f.leaderless(1, 3)
		f.silent(2)
		c.change(f)
		got := ""
		for _, finding := range Diagnose(*f).Findings {
			if strings.HasPrefix(finding.Problem, "there is no leader") {
				got = finding.Steps[len(finding.Steps)-1].Command
			}
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
