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
	Failover = "failover"
)

// An Event is the restore, recovery or failover that has created a cluster.
type Event struct {
	Cluster string `json:"cluster,omitempty"`
	Cause   string `json:"cause,omitempty"`
	// Micros is the time of the cluster's first start, in microseconds since the epoch. A failover that
	// continues a List keeps its time.
	Micros int64 `json:"time,omitempty"`
	// Backup is the URL of the backup that was restored. It is empty for an archive or a recovery.
	Backup string `json:"backup,omitempty"`
}

// Time returns Micros as a time.
func (e Event) Time() time.Time { return time.UnixMicro(e.Micros).UTC() }

// A List holds the steps that follow an Event, and what the operator has stated since.
type List struct {
	Event
	Steps []string `json:"steps,omitempty"` // the names of the steps that apply
	Marks []string `json:"marks,omitempty"` // OriginalLost, and the marks of restrictions and of steps
}

// Begin returns the List for an event. earlier is the List that the ledger has, or nil.
func Begin(e Event, earlier *List, f Facts) *List {
	l := &List{Event: e}
	if e.Cause == Failover {
		l = continueAfterFailover(e, earlier)
	}

	withholdsValues := f.HasBackupKeys || earlier.WithholdsValues() || f.Risks.mayUndoErasures(f.HasSubjects)
	if withholdsValues {
		l.addMark(KeysRestored)
	}
	if earlier.BlocksApplications() || f.Risks.BlocksApplications {
		l.addMark(accessRestored)
	}

	for _, step := range Steps() {
		followsEvent := e.Cause != Failover || step.FollowsFailover || earlier.hasStep(step.Name)
		if followsEvent && (step.applies == nil || step.applies(l, f)) {
			l.Steps = append(l.Steps, step.Name)
		}
	}
	return l
}

// continueAfterFailover returns the List of a failover without its steps. The successor keeps the stores,
// the backup and the verifier key, so what the operator has stated about them still holds.
func continueAfterFailover(e Event, earlier *List) *List {
	if earlier == nil {
		// Only a restore or a recovery can be a rehearsal.
		return &List{Event: e, Marks: []string{OriginalLost}}
	}

	e.Micros, e.Backup = earlier.Micros, earlier.Backup
	isOutdated := func(mark string) bool { return mark == AccessDone || mark == HoldsDone || mark == accessRestored }
	return &List{Event: e, Marks: slices.DeleteFunc(slices.Clone(earlier.Marks), isOutdated)}
}

// WithholdsValues reports whether the ledger must decrypt no value, because it may lack an erasure that
// its keys predate. Like the other predicates, it accepts a nil List.
func (l *List) WithholdsValues() bool { return l.HasMark(KeysRestored) && !l.HasMark(ErasuresDone) }

// MayLackErasures reports whether the saved erasures have yet to be replayed.
func (l *List) MayLackErasures() bool { return l.hasStep(ErasuresStep) && !l.HasMark(ErasuresDone) }

// BlocksApplications reports whether the ledger must reject the access keys of applications, because
// any of them may have been revoked.
func (l *List) BlocksApplications() bool { return l.HasMark(accessRestored) && !l.HasMark(AccessDone) }

// PausesHolds reports whether no hold may expire, because its capture may have been lost.
func (l *List) PausesHolds() bool { return l.hasStep(holdsStep) && !l.HasMark(HoldsDone) }

// Follows reports whether l goes back to a restore or a recovery that came after a time. Only those begin
// the step of the backup, whereas a failover leaves the backup and the stores with the successor.
func (l *List) Follows(micros int64) bool { return l.hasStep(BackupStep) && micros < l.Micros }

// IsOf reports whether l is the List of an event.
func (l *List) IsOf(e Event) bool { return l != nil && l.Cluster == e.Cluster }

func (l *List) hasStep(name string) bool { return l != nil && slices.Contains(l.Steps, name) }

// addMark must be called only while l is being built.
func (l *List) addMark(mark string) {
	if !l.HasMark(mark) && len(l.Marks) < maxMarks {
		l.Marks = append(l.Marks, mark)
	}
}

// HasMark reports whether the operator has made a mark. l may be nil.
func (l *List) HasMark(mark string) bool { return l != nil && slices.Contains(l.Marks, mark) }

// Remaining returns the names of the steps that are neither observed to be done nor marked.
func (l *List) Remaining(f Facts) []string {
	names := []string{}
	for _, step := range Steps() {
		isObserved := step.isDone != nil && step.isDone(f)
		if l.hasStep(step.Name) && !isObserved && !l.HasMark(step.Mark) {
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
	isSameEvent := l.IsOf(c.List.Event)
	if !isSameEvent && !c.Begins {
		return l
	}
	next := List{Event: c.List.Event, Steps: c.List.Steps}
	if isSameEvent {
		next = List{Event: l.Event, Steps: l.Steps, Marks: slices.Clone(l.Marks)}
	}
	for _, mark := range c.List.Marks {
		next.addMark(mark)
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
