package failover

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
)

// membershipOf is like surveyOf. A dash skips an ID, and each member's instance is its ID.
func membershipOf(layout string) (members raft.Membership) {
	for _, m := range surveyOf(layout, nil).members.outsideRegion("-") {
		role := raft.Learner
		if m.Voter {
			role = raft.Voter
		}
		members.Members = append(members.Members, raft.Member{ID: m.NodeID, Instance: m.NodeID, Role: role, Region: m.Region})
	}
	return members
}

func TestNewElectorates(t *testing.T) {
	for name, c := range map[string]struct{ from, to, want string }{
		"a replica joins":                 {"Eu", "Eua", "[node 2, node 3]"},
		"the last replica leaves":         {"Eu", "E", "[]"},
		"a replica moves home":            {"Eua", "Eue", "[node 2]"},
		"a voter moves away":              {"EEEu", "EEAu", "[node 3, node 4]"},
		"a promotion ends the home":       {"Eu", "EU", "[node 1, node 2]"},
		"a joint configuration differs":   {"Eua", "-Ua", "[node 1, node 2, node 3][node 3]"},
		"the first replica joins":         {"E", "Eu", ""},
		"a voter joins at home":           {"Eu", "EuE", ""},
		"a replica moves between regions": {"Eu", "Ea", ""},
		"a promotion keeps the home":      {"EEu", "EEU", ""},
	} {
		var got []string
		for _, set := range newElectorates(membershipOf(c.from), membershipOf(c.to)) {
			got = append(got, "["+describeElectors(set)+"]")
		}
		if got := strings.Join(slices.Compact(got), ""); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
	replaced := membershipOf("Eu")
	if replaced.Members[1].Instance = 9; len(newElectorates(membershipOf("Eu"), replaced)) == 0 {
		t.Error("another directory takes a replica's ID without approval")
	}
}

func TestAddressesFirst(t *testing.T) {
	current, target := membershipOf("Eu"), membershipOf("Ee")
	target.Members[1].RaftAddr = "moved:1"
	first := AddressesFirst(current, target)
	if m := first.Members[1]; m.RaftAddr != "moved:1" || m.Region != "u" || !AddressesFirst(first, target).Equal(target) {
		t.Errorf("the first step is %+v", first)
	}
}

// TestDeclarationOutlivesAProposal checks that a declared electorate is withdrawn only by a leader
// that knows that it did not take effect, and that earlier confirmations then no longer count.
func TestDeclarationOutlivesAProposal(t *testing.T) {
	var d declaration
	st, now := &raft.Status{Term: 3, Members: membershipOf("Eu")}, time.Unix(1, 0)
	wanted := []electorSet{electorsOf(membershipOf("Eua"))}
	d.update(st, true, wanted, now)
	d.noteRecorded(2, d.latest)
	if d.update(st, false, nil, now.Add(time.Hour)); !d.hasRecorded(2, wanted) || len(d.latest.Sets) != 2 {
		t.Fatalf("withdrawn while the change is pending: %+v", d.latest)
	}
	d.update(st, true, nil, now.Add(time.Hour))
	if d.update(st, true, wanted, now.Add(time.Hour)); d.hasRecorded(2, wanted) {
		t.Error("the confirmation of a withdrawn declaration counts")
	}
}

func TestDecisionNeedsEveryDeclaredElectorate(t *testing.T) {
	declare := func(number uint64, layouts ...string) *report {
		e := &identity.Electorates{Number: number}
		for _, layout := range layouts {
			e.Sets = append(e.Sets, electorsOf(membershipOf(layout)))
		}
		return &report{Electorates: e}
	}
	replaced := declare(1, "Euu")
	replaced.Instance = 9
	for name, c := range map[string]struct {
		second, third *report
		rejection     string
	}{
		"no change":             {declare(1, "Euu"), &report{}, ""},
		"one joins":             {declare(1, "Euu", "Euua"), &report{}, ""},
		"two join":              {declare(1, "Euu", "Euuaa"), &report{}, "(node 4, node 5)"},
		"the change is dropped": {declare(1, "Euu", "Euuaa"), declare(2, "Euu"), ""},
		"all leave":             {declare(1, "Euu", "E"), &report{}, "removing the last"},
		"one is replaced":       {replaced, &report{}, "(node 2)"},
	} {
		_, _, err := surveyOf("Euu", map[uint64]*report{2: c.second, 3: c.third}).makeDecision(Request{Region: "u"})
		if (err == nil) != (c.rejection == "") || !strings.Contains(fmt.Sprint(err), c.rejection) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestIsVoid(t *testing.T) {
	all := surveyOf("Euu", nil).members
	f := &identity.Failover{Former: "a", Cluster: "b", Index: 10, Members: all[1:], Instances: map[uint64]uint64{2: 2, 3: 3}}
	reused, removed := membershipOf("Eu"), membershipOf("E")
	reused.Members[1].Instance = 9
	removed.Removed = []raft.RemovedMember{{ID: 2, Instance: 2}, {ID: 3, Instance: 3}}
	same := &identity.Record{ClusterID: "a"}
	after := func(index uint64, lost memberList) *identity.Record {
		return &identity.Record{ClusterID: "c", Failover: &identity.Failover{Former: "a", Cluster: "c", Index: index, Lost: lost}}
	}
	for name, c := range map[string]struct {
		id      *identity.Record
		members raft.Membership
		index   uint64
		want    bool
	}{
		"both are members":                 {same, membershipOf("Euu"), 20, false},
		"one is a member":                  {same, membershipOf("E-u"), 20, false},
		"both were removed":                {same, membershipOf("E"), 20, true},
		"their log has uncommitted extras": {same, removed, 8, true},
		"their ID was reused":              {same, reused, 20, true},
		"this node has not seen them join": {same, membershipOf("E"), 5, false},
		"removed before our own failover":  {after(20, all[:1]), removed, 30, true},
		"lost in our own failover":         {after(20, all), removed, 30, false},
		"an unrelated cluster":             {&identity.Record{ClusterID: "z"}, removed, 30, false},
	} {
		if got := isVoid(c.id, &raft.Status{Members: c.members, MembersIndex: c.index}, f); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

// TestVoidFailoverSparesNewcomers checks both guards for a member that joins after a void failover
// and cannot recognize it yet.
func TestVoidFailoverSparesNewcomers(t *testing.T) {
	all := surveyOf("Eu", nil).members
	f := &identity.Failover{Former: "a", Cluster: "b", Head: 2, Index: 10, Members: all[1:], Lost: all[:1], Instances: map[uint64]uint64{1: 1, 2: 2}}
	if isNewcomer(&identity.Record{ClusterID: "a", NodeID: 1, Instance: 1}, &raft.Status{}, f) ||
		!isNewcomer(&identity.Record{ClusterID: "a", NodeID: 1, Instance: 9}, &raft.Status{}, f) {
		t.Error("only a directory that the failover does not list is a newcomer")
	}
	reversal := reversalFor(&identity.Record{ClusterID: "a"}, &raft.Status{Members: membershipOf("E"), MembersIndex: 20}, f, "b")
	if reversal == nil || failoverFor(&identity.Record{ClusterID: "b", Failover: f, Fenced: reversal}, "a") == f {
		t.Errorf("a node that is fenced by %+v still reports its void failover", reversal)
	}
}

// TestFencedNodeDoesNotJudgeLaterFailover checks that a fenced node does not apply its own cluster's
// membership to a failover from the cluster that fenced it.
func TestFencedNodeDoesNotJudgeLaterFailover(t *testing.T) {
	all := surveyOf("Eua", nil).members
	first := &identity.Failover{Former: "a", Cluster: "b", Head: 2, Index: 10, Members: all[1:], Lost: all[:1]}
	second := &identity.Failover{Former: "b", Cluster: "c", Head: 3, Index: 15, Members: all[2:], Lost: all[1:2]}
	st := &raft.Status{Members: membershipOf("E"), MembersIndex: 20}
	if reversal := reversalFor(&identity.Record{ClusterID: "a", Fenced: first}, st, second, "c"); reversal != nil {
		t.Errorf("the continuing cluster is fenced by %+v", reversal)
	}
}

// TestCommittedChangeEndsItsDeclaration covers a link that fails before the leader has withdrawn the
// declaration of a change that the member knows to be committed.
func TestCommittedChangeEndsItsDeclaration(t *testing.T) {
	voter := raft.Member{ID: 1, Role: raft.Voter, Region: "eu"}
	before := raft.Membership{Members: []raft.Member{voter}}
	after := raft.Membership{Members: []raft.Member{voter, {ID: 2, Role: raft.Learner, Region: "us"}}}
	e := &identity.Electorates{Term: 1, Index: 5, Sets: []electorSet{electorsOf(before), electorsOf(after)}}
	for name, c := range map[string]struct {
		st   raft.Status
		want bool
	}{
		"committed":                 {raft.Status{Members: after, MembersIndex: 6}, true},
		"not committed":             {raft.Status{Members: after, MembersIndex: 6, MembersPending: true}, false},
		"another change":            {raft.Status{Members: before, MembersIndex: 6}, false},
		"an earlier, equal version": {raft.Status{Members: after, MembersIndex: 4}, false},
	} {
		if isObsolete(e, &c.st, 1) != c.want {
			t.Errorf("%s: got %v", name, !c.want)
		}
	}
}

func TestRecordingOneRegionNeedsNoApproval(t *testing.T) {
	current, target := membershipOf("EEE"), membershipOf("EEE")
	current.Members[2].Region = ""
	if sets := newElectorates(current, target); sets != nil {
		t.Errorf("got %v", sets)
	}
}
