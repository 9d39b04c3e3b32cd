package raft

import "testing"

func TestWithSoleVoter(t *testing.T) {
	self := Member{ID: 2, Instance: 12, Role: Learner, RaftAddr: "b:1"}
	old := Membership{Removed: []RemovedMember{{ID: 9, Instance: 19}, {ID: 2, Instance: 12}}, Members: []Member{
		{ID: 1, Instance: 11, Role: LeavingVoter}, self, {ID: 3, Role: IncomingVoter}}}
	got := old.WithSoleVoter(self)
	self.Role = Voter
	want := Membership{Members: []Member{self}, Removed: []RemovedMember{{ID: 9, Instance: 19}, {ID: 1, Instance: 11}, {ID: 3}}}
	if !got.Equal(want) || !got.SoleVoter(2) || got.Joint() || got.Validate() != nil {
		t.Errorf("%+v, not %+v", got, want)
	}
	if len(old.Members) != 3 || len(old.Removed) != 2 {
		t.Errorf("the configuration before has changed: %+v", old)
	}
}
