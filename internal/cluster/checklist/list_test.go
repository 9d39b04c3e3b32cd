package checklist

import (
	"slices"
	"strconv"
	"testing"
)

func TestRemaining(t *testing.T) {
	start := Facts{LacksArchive: true, LacksKeyStore: true, HasSubjects: true}
	l := Begin(Event{Cluster: "a"}, nil, start)
	want := func(f Facts, names ...string) {
		t.Helper()
		if got := l.Remaining(f); !slices.Equal(got, names) {
			t.Errorf("with %+v and the marks %q: got %q, want %q", f, l.Marks, got, names)
		}
	}
	want(start, "archive", "key-store", "erasures", "backup", "verifier-key")
	want(Facts{HasBackup: true}, "erasures", "verifier-key")
	l = l.With(Change{List: List{Event: l.Event, Marks: StepMarks()}})
	want(start, "archive", "key-store")

	// The first subject adds no step.
	l = Begin(Event{Cluster: "a"}, nil, Facts{HasTrustedKey: true})
	want(Facts{HasSubjects: true}, "backup")
}

func TestMarksBelongToOneEvent(t *testing.T) {
	first, second := List{Event: Event{Cluster: "a"}}, List{Event: Event{Cluster: "b"}}
	declared := List{Event: first.Event, Marks: []string{OriginalLost}}
	var l *List
	if l.With(Change{List: declared}) != nil {
		t.Error("a mark has begun a list")
	}
	l = l.With(Change{List: declared, Begins: true}).With(Change{List: first, Begins: true})
	if !l.HasMark(OriginalLost) {
		t.Error("a second member's beginning has dropped a mark")
	}
	l = l.With(Change{List: second, Begins: true}).With(Change{List: declared})
	if l.Cluster != "b" || len(l.Marks) != 0 {
		t.Errorf("the list of the second event is %+v", l)
	}
	for i := range 2 * maxMarks {
		l = l.With(Change{List: List{Event: second.Event, Marks: []string{strconv.Itoa(i)}}})
	}
	if len(l.Marks) != maxMarks {
		t.Errorf("the list has %d marks", len(l.Marks))
	}
}

func TestRestrictionsOutlastLaterEvents(t *testing.T) {
	worst := Facts{HasSubjects: true, HasBooks: true,
		Risks: Risks{LacksCaptures: true, LacksRevocations: true, BlocksApplications: true, Keys: KeysUnknown}}
	live := Facts{HasSubjects: true, HasBooks: true, Risks: Risks{LacksCaptures: true, LacksRevocations: true}}
	unfinished := Begin(Event{Cluster: "a", Cause: Restore, Micros: 7}, nil, worst)
	finished := unfinished.With(Change{List: List{Event: unfinished.Event, Marks: StepMarks()}})

	for _, cause := range []string{Recovery, Failover} {
		next := Begin(Event{Cluster: "b", Cause: cause}, unfinished, live)
		if !next.WithholdsValues() || !next.BlocksApplications() || !next.PausesHolds() {
			t.Errorf("a %s has ended a restriction: %+v", cause, next)
		}

		next = Begin(Event{Cluster: "b", Cause: cause}, finished, live)
		if next.WithholdsValues() || next.BlocksApplications() || !next.PausesHolds() {
			t.Errorf("a %s after a finished list must pause only the holds: %+v", cause, next)
		}
	}
}

func TestFailoverAddsTwoSteps(t *testing.T) {
	facts := Facts{HasSubjects: true, HasBooks: true, Risks: Risks{LacksCaptures: true, LacksRevocations: true}}
	failover := Event{Cluster: "b", Cause: Failover, Micros: 9}

	first := Begin(failover, nil, facts)
	if got := first.Remaining(facts); !slices.Equal(got, []string{"access", "holds"}) || first.Follows(8) {
		t.Errorf("the first failover leaves %q of %+v", got, first)
	}

	restored := Begin(Event{Cluster: "a", Cause: Restore, Micros: 7}, nil, facts)
	restored = restored.With(Change{List: List{Event: restored.Event, Marks: []string{ErasuresDone, AccessDone, "accounts", HoldsDone}}})
	next := Begin(failover, restored, facts)
	if got := next.Remaining(facts); !slices.Equal(got, []string{"access", "holds", "backup", "verifier-key"}) {
		t.Errorf("a failover after a restore leaves %q", got)
	}
	if !next.Follows(6) || next.Follows(8) || next.HasMark(OriginalLost) {
		t.Errorf("the failover has changed what is known of the restore: %+v", next)
	}
}

func TestEventOfAnEarlierVersionGetsNoNewStep(t *testing.T) {
	l := Begin(Event{Cluster: "a", Cause: Restore}, nil, Facts{HasSubjects: true, HasBooks: true})
	if l.WithholdsValues() || l.hasStep(AccessStep) || l.hasStep(holdsStep) {
		t.Errorf("the list is %+v", l)
	}
}

func TestKeysDecideTheWithholding(t *testing.T) {
	for _, c := range []struct {
		keys              KeyAge
		hasSubjects, want bool
	}{
		{KeysCurrent, true, false},
		{KeysUnknown, true, true},
		{KeysUnknown, false, false},
		{KeysOld, false, true},
	} {
		l := Begin(Event{Cluster: "a", Cause: Restore}, nil, Facts{HasSubjects: c.hasSubjects, Risks: Risks{Keys: c.keys}})
		if l.WithholdsValues() != c.want || (c.want && !l.MayLackErasures()) {
			t.Errorf("%+v gives %+v", c, l)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(Begin(Event{Cluster: "a", Cause: Restore, Micros: 1, Backup: "s3://b/é"}, nil, Facts{}).Encode())
	f.Add("null")
	f.Fuzz(func(t *testing.T, text string) {
		if l, err := Decode(text); err == nil && l.Encode() != text {
			t.Errorf("%q encodes as %q", text, l.Encode())
		}
	})
}
