package checklist

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

const (
	// Setting is the manifest setting that stores the List at the seal point.
	Setting = "checklist"
	// MaxBytes limits an encoded List in a command.
	MaxBytes = 16 << 10
	// maxMarks limits List.Marks.
	maxMarks = 32
)

// The causes of an Event.
const (
	Restore  = "restore"
	Recovery = "recovery"
)

// An Event is the restore or recovery that has created a cluster.
type Event struct {
	Cluster string `json:"cluster,omitempty"`
	Cause   string `json:"cause,omitempty"`
	// Micros is the time of the cluster's first start, in microseconds since the epoch.
	Micros int64 `json:"time,omitempty"`
	// Backup is the URL of the backup that was restored. It is empty for an archive or a recovery.
	Backup string `json:"backup,omitempty"`
}

// Time returns the time of the cluster's first start.
func (e Event) Time() time.Time { return time.UnixMicro(e.Micros).UTC() }

// A List holds the steps that follow an Event, and what the operator has stated since.
type List struct {
	Event
	Steps []string `json:"steps,omitempty"` // the names of the steps that apply
	Marks []string `json:"marks,omitempty"` // OriginalLost, keysRestored, and the marks of steps
}

// Begin returns the List for an event.
func Begin(e Event, f Facts) *List {
	l := &List{Event: e}
	for _, step := range Steps() {
		if step.applies == nil || step.applies(f) {
			l.Steps = append(l.Steps, step.Name)
		}
	}
	if f.WithholdsValues {
		l.Marks = []string{keysRestored}
	}
	return l
}

// WithholdsValues reports whether the ledger must decrypt no value, because its keys come from a backup and
// the later erasures may be missing. l may be nil.
func (l *List) WithholdsValues() bool { return l.HasMark(keysRestored) && !l.HasMark(ErasuresDone) }

// HasMark reports whether the operator has made a mark. l may be nil.
func (l *List) HasMark(mark string) bool { return l != nil && slices.Contains(l.Marks, mark) }

// Remaining returns the names of the steps that are neither observed to be done nor marked.
func (l *List) Remaining(f Facts) []string {
	names := []string{}
	for _, step := range Steps() {
		isObserved := step.isDone != nil && step.isDone(f)
		if slices.Contains(l.Steps, step.Name) && !isObserved && !l.HasMark(step.Mark) {
			names = append(names, step.Name)
		}
	}
	return names
}

// A Change adds the marks of List to the ledger's List of the same event.
type Change struct {
	List List
	// Begins lets List replace the List of another event. Only a node that has noted the event itself
	// sets it, so that a node that lags cannot bring back an earlier List.
	Begins bool
}

// With returns the List after a committed change. l may be nil.
func (l *List) With(c Change) *List {
	isSameEvent := l != nil && l.Cluster == c.List.Cluster
	if !isSameEvent && !c.Begins {
		return l
	}
	next := List{Event: c.List.Event, Steps: c.List.Steps}
	if isSameEvent {
		next = List{Event: l.Event, Steps: l.Steps, Marks: slices.Clone(l.Marks)}
	}
	for _, mark := range c.List.Marks {
		if !next.HasMark(mark) && len(next.Marks) < maxMarks {
			next.Marks = append(next.Marks, mark)
		}
	}
	return &next
}

// Encode returns the List as JSON, or "" for a nil List.
func (l *List) Encode() string {
	if l == nil {
		return ""
	}
	text, _ := json.Marshal(l) // strings and numbers always encode
	return string(text)
}

// Decode parses the output of Encode.
func Decode(text string) (*List, error) {
	if text == "" {
		return nil, nil
	}
	l := new(List)
	if err := json.Unmarshal([]byte(text), l); err != nil {
		return nil, fmt.Errorf("invalid checklist: %w", err)
	}
	if l.Cluster == "" || l.Encode() != text {
		return nil, fmt.Errorf("invalid checklist: %.100q names no cluster, or is not in canonical form", text)
	}
	return l, nil
}
