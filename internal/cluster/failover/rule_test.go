package failover

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
)

// surveyOf creates one member per letter. The letter is its region, and capitals are voters.
func surveyOf(layout string, reports map[uint64]*report) *survey {
	s := &survey{reports: reports}
	for i, c := range layout {
		s.members = append(s.members, identity.RegionMember{Member: identity.Member{NodeID: uint64(i + 1)},
			Region: strings.ToLower(string(c)), Voter: c < 'a'})
	}
	return s
}

func TestDecide(t *testing.T) {
	at := func(term, lastTerm, last, commit uint64) *report {
		return &report{Position: Position{Term: term, LastTerm: lastTerm, Last: last, Commit: commit}}
	}
	accepted := func(round uint64, d *identity.Decision) *report {
		return &report{Promise: identity.Promise{Accepted: identity.Ballot{Round: round}, Decision: d}}
	}
	type reports = map[uint64]*report
	same, byTwo := at(1, 1, 9, 9), &identity.Decision{Head: 2}
	for name, tc := range map[string]struct {
		layout    string
		reports   reports
		request   Request
		head      uint64
		rejection string
	}{
		"tie prefers the target region":        {layout: "Eau", reports: reports{2: same, 3: same}, head: 3},
		"longer log with a lower commit index": {layout: "Eau", reports: reports{2: at(1, 1, 12, 8), 3: same}, head: 2},
		"a later leader's log":                 {layout: "Eau", reports: reports{2: at(2, 2, 10, 8), 3: at(1, 1, 12, 9)}, head: 2},
		"figure 8 of the Raft paper":           {layout: "Eau", reports: reports{2: at(3, 3, 9, 8), 3: at(4, 2, 9, 9)}, head: 3},
		"a voter of the lost region is left":   {layout: "EEEu", reports: reports{1: at(1, 1, 12, 12), 4: same}, head: 4},
		"the last voter of the chosen region":  {layout: "UUUa", reports: reports{1: same, 4: same}, head: 1},
		"half":                                 {layout: "Eau", reports: reports{3: same}, rejection: "only 1 of the 2"},
		"spread voters":                        {layout: "EAU", reports: reports{3: same}, rejection: "only 1 of the 3"},
		"spread voters and replicas":           {layout: "EAUuu", reports: reports{3: same, 4: same, 5: same}, head: 3},
		"an election":                          {layout: "EEEu", reports: reports{1: same, 2: same, 4: same}, rejection: "may elect"},
		"a silent region":                      {layout: "Eaau", reports: reports{2: same, 3: same}, rejection: "no member of region"},
		"accepted decision is kept":            {layout: "Eau", reports: reports{2: accepted(1, byTwo), 3: same}, head: 2},
		"aborted decision is dropped":          {layout: "Eau", reports: reports{2: accepted(1, byTwo), 3: accepted(2, nil)}, head: 3},
		"accepted decision cannot be aborted":  {"Eau", reports{2: accepted(1, byTwo), 3: same}, Request{Abort: true, Force: true}, 0, "cannot be aborted"},
		"decided head is down":                 {"Eauu", reports{3: accepted(1, byTwo), 4: same}, Request{}, 0, "does not respond"},
		"force replaces a missing head":        {"Eauu", reports{3: accepted(1, byTwo), 4: same}, Request{Force: true}, 4, ""},
		"finish never replaces the head":       {"Eauu", reports{3: accepted(1, byTwo), 4: same}, Request{Force: true, Finish: true}, 0, "does not respond"},
	} {
		tc.request.Region = "u"
		d, _, err := surveyOf(tc.layout, tc.reports).makeDecision(tc.request)
		if err == nil && (d == nil || d.Head != tc.head) || err != nil && (tc.rejection == "" || !strings.Contains(err.Error(), tc.rejection)) {
			t.Errorf("%s: %+v, %v", name, d, err)
		}
	}
}

func TestPlanReportsLag(t *testing.T) {
	s := surveyOf("Eau", map[uint64]*report{
		2: {Position: Position{Last: 5}, Progress: Progress{Size: 3}, HeardCommit: 12},
		3: {Position: Position{Last: 9}, Progress: Progress{Size: 7}},
	})
	p := s.buildPlan(&identity.Decision{Region: "u", Members: []uint64{2, 3}})
	if p.Size != 7 || p.Survivors[0].Behind != 7 || p.Survivors[1].Behind != 3 || !p.Survivors[1].Voter || len(p.Lost) != 1 {
		t.Errorf("%+v", p)
	}
}

func FuzzMessage(f *testing.F) {
	cluster := strings.Repeat("ab", 16)
	f.Add((&message{Step: stepNews, Failover: &identity.Failover{Former: cluster, Cluster: cluster}}).encode())
	f.Add((&message{Step: stepLead, Decision: &identity.Decision{Cluster: cluster, Head: 1, Members: []uint64{1}}, Report: &report{}}).encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := parseMessage(b)
		if err != nil || m.encode() == nil {
			return
		}
		if again, err := parseMessage(m.encode()); err != nil || !bytes.Equal(again.encode(), m.encode()) {
			t.Errorf("%s does not come back: %v", m.encode(), err)
		}
	})
}

func TestPlaceholderIsNotInElectorate(t *testing.T) {
	members := surveyOf("UUe", nil).members
	members[2].Region = ""
	if got := members.electorate(); len(got) != 0 {
		t.Errorf("the leader needs a lease of %s", got)
	}
}

func TestRivalFencesAClusterThatFailedOverAgain(t *testing.T) {
	id := &identity.Record{ClusterID: "d", Failover: &identity.Failover{Former: "c", Cluster: "d", Time: time.Unix(3, 0), Size: 9},
		EarlierFailovers: []*identity.Failover{{Former: "a", Cluster: "c", Time: time.Unix(1, 0), Size: 5}}}
	if f := fenceBy(id, &identity.Failover{Former: "a", Cluster: "b", Time: time.Unix(2, 0), Size: 7}); f == nil || f.Size != 5 {
		t.Errorf("the fence is %+v, want one at 5 entries", f)
	}
}

func TestAwaitedMembers(t *testing.T) {
	all, then := surveyOf("EEu", nil).members, time.Unix(1, 0)
	id, kept := &identity.Record{Failover: &identity.Failover{Time: then, Lost: all}}, slices.Clone(all)
	kept[0].Region, kept[0].Voter = "", false
	for name, c := range map[string]struct {
		members memberList
		want    bool
	}{
		"one is away":               {all[1:], true},
		"a replica is away":         {all[:2], true},
		"one is only a placeholder": {kept, true},
		"all are back":              {all, false},
	} {
		if got := len(awaitedMembers(id, c.members)) > 0; got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestReturnedMemberIsAwaitedOnlyIfLostAgain(t *testing.T) {
	all, then := surveyOf("EEu", nil).members, time.Unix(1, 0)
	first := &identity.Failover{Cluster: "b", Time: then, Lost: all[:2]}
	id := &identity.Record{Failover: first, Returned: []identity.Return{{Cluster: "b", NodeID: 1}}}
	if got := awaitedMembers(id, all[2:]); !slices.Equal(got, []uint64{2}) {
		t.Errorf("node 1 returned and was removed: %v are awaited", got)
	}
	id.Failover, id.EarlierFailovers = &identity.Failover{Cluster: "c", Time: then, Lost: all[:1]}, []*identity.Failover{first}
	if got := awaitedMembers(id, all[2:]); !slices.Equal(got, []uint64{1, 2}) {
		t.Errorf("node 1 was lost again: %v are awaited", got)
	}
}

func TestNoDecisionWithoutASurvivorOfThePlan(t *testing.T) {
	s := surveyOf("Euuu", map[uint64]*report{2: {}, 3: {}})
	if _, _, err := s.makeDecision(Request{Region: "u", Survivors: []uint64{2, 3}}); err != nil {
		t.Error(err)
	}
	if d, _, err := s.makeDecision(Request{Region: "u", Force: true, Survivors: []uint64{2, 3, 4}}); err == nil || !strings.Contains(err.Error(), "node 4") {
		t.Errorf("node 4 may have had the most entries: %+v, %v", d, err)
	}
}
