package tier

import (
	"testing"
	"time"
)

func TestWhoSweeps(t *testing.T) {
	for _, c := range []struct {
		node  string
		facts sweeperFacts
		want  bool
	}{
		{"the owner's leader",
			sweeperFacts{isStoreUsable: true, isLeader: true, knowsPublication: true}, true},
		{"a follower", sweeperFacts{isStoreUsable: true, knowsPublication: true}, false},
		{"a leader that has not read the archive", sweeperFacts{isStoreUsable: true, isLeader: true}, false},
		{"a leader that is fenced, or has a read-only store",
			sweeperFacts{isLeader: true, knowsPublication: true}, false},
	} {
		if got := canSweep(c.facts); got != c.want {
			t.Errorf("%s: sweeps %t, want %t", c.node, got, c.want)
		}
	}
}

func TestWhichObjectsAreNeeded(t *testing.T) {
	const needed, garbage = true, false
	for _, c := range []struct {
		object string
		facts  objectFacts
		want   bool
	}{
		{"a recorded object",
			objectFacts{isInRecordedSegment: true, isRecorded: true, isReplacementPublished: true}, needed},
		{"an upload that is not recorded yet, or an input of an unpublished compaction",
			objectFacts{isInRecordedSegment: true}, needed},
		{"an input of a published compaction",
			objectFacts{isInRecordedSegment: true, isReplacementPublished: true}, garbage},
		{"an object whose segment is being uploaded again",
			objectFacts{isInRecordedSegment: true, isReplacementPublished: true, isUploading: true}, needed},
		{"an output of a compaction that is not recorded yet", objectFacts{}, needed},
		{"another cluster's segment", objectFacts{crossesRecorded: true}, garbage},
		{"another cluster's segment that is still published",
			objectFacts{crossesRecorded: true, isPublished: true}, needed},
		{"a segment with unpublished entries",
			objectFacts{crossesRecorded: true, endsAfterPublication: true}, needed},
	} {
		if got := isObjectNeeded(c.facts); got != c.want {
			t.Errorf("%s: needed %t, want %t", c.object, got, c.want)
		}
	}
}

func TestWhichObjectsAreHeld(t *testing.T) {
	const deleteAfter = time.Hour
	const held, deleted = true, false
	for _, c := range []struct {
		situation string
		facts     holdFacts
		want      bool
	}{
		{"every member has had time to switch", holdFacts{sinceLagging: deleteAfter}, deleted},
		{"a member has just caught up", holdFacts{sinceLagging: deleteAfter - 1}, held},
		{"a member is down or behind", holdFacts{sinceLagging: deleteAfter, hasLaggingMember: true}, held},
		{"a failover has left a member behind", holdFacts{sinceLagging: deleteAfter, hasLostMember: true}, held},
		{"the object predates a takeover", holdFacts{sinceLagging: deleteAfter, isFormerOwners: true}, held},
	} {
		if got := isObjectHeld(c.facts, deleteAfter); got != c.want {
			t.Errorf("%s: held %t, want %t", c.situation, got, c.want)
		}
	}
}
