package checklist

import (
	"slices"
	"strconv"
	"testing"
)

func TestRemaining(t *testing.T) {
	start := Facts{LacksArchive: true, LacksKeyStore: true, HasSubjects: true}
	l := Begin(Event{Cluster: "a"}, start)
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

	// Neither the first subject nor a later failover adds a step.
	l = Begin(Event{Cluster: "a"}, Facts{HasTrustedKey: true})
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

func FuzzDecode(f *testing.F) {
	f.Add(Begin(Event{Cluster: "a", Cause: Restore, Micros: 1, Backup: "s3://b/é"}, Facts{}).Encode())
	f.Add("null")
	f.Fuzz(func(t *testing.T, text string) {
		if l, err := Decode(text); err == nil && l.Encode() != text {
			t.Errorf("%q encodes as %q", text, l.Encode())
		}
	})
}
