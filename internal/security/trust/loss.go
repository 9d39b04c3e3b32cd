package trust

import (
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// This file records accepted losses in a state file, and decides what they mean for a verifier that
// is already running.

// acceptedLine is a signature line that marks the key changes of an origin in State.Accepted.
// Earlier versions reject a new field, but preserve such a line.
const acceptedLine = "— accepted-loss YWNjZXB0ZWQ=\n"

// unmark removes the record of an accepted loss, which a server could also add to a key change.
func unmark(change string) string {
	lines := strings.SplitAfter(change, "\n")
	return strings.Join(slices.DeleteFunc(lines, func(line string) bool { return line == acceptedLine }), "")
}

// markAccepted returns the key changes as a state file has them.
func markAccepted(changes, accepted []string) []string {
	var marked []string
	for _, text := range changes {
		text = unmark(text)
		change, _, err := sign.ParseChange(text)
		if err == nil && slices.Contains(accepted, change.Origin) {
			text += acceptedLine
		}
		marked = append(marked, text)
	}
	return marked
}

// JoinOrigins returns the sorted union of two values of State.Accepted.
func JoinOrigins(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// A Lineage is the origin of a pin, and the origins up to which the user has accepted a loss.
type Lineage struct {
	Origin   string
	Accepted []string
}

// Lineage returns the lineage of the state's pin.
func (s State) Lineage() Lineage { return Lineage{Origin: s.Pin.Origin, Accepted: s.Accepted} }

// A PinVerdict is what a verifier does with the pin that it finds in its state file.
type PinVerdict string

// The results of JudgeStoredPin.
const (
	ComparePins      PinVerdict = "compare" // no accepted loss separates the pins, so they must be consistent
	AdoptStoredPin   PinVerdict = "adopt"   // the verifier's own pin is a lost one
	ReplaceStoredPin PinVerdict = "replace" // the stored pin is a lost one
)

// JudgeStoredPin decides whether an accepted loss separates a verifier's pin from that of its state
// file.
func JudgeStoredPin(own, stored Lineage) PinVerdict {
	if own.Origin == "" || stored.Origin == "" {
		return ComparePins
	}
	if hasAcceptedMore(stored, own) {
		return AdoptStoredPin
	}
	wasLeft := sign.Descends(stored.Origin, own.Origin) || slices.Contains(own.Accepted, stored.Origin)
	if wasLeft && hasAcceptedMore(own, stored) {
		// Someone has put back a file from before a loss that the verifier knows to be accepted.
		return ReplaceStoredPin
	}
	return ComparePins
}

// hasAcceptedMore reports whether only later has accepted a loss that lies between the two origins.
func hasAcceptedMore(later, earlier Lineage) bool {
	return slices.ContainsFunc(later.Accepted, func(origin string) bool {
		isBetween := sign.Descends(origin, later.Origin) && !sign.Descends(origin, earlier.Origin)
		isSameLedger := IsAcrossRestore(origin, []string{earlier.Origin})
		return isBetween && isSameLedger && !slices.Contains(earlier.Accepted, origin)
	})
}

// IsPutBack reports whether a state file has an earlier pin than it had, so that its keys are
// outdated.
func IsPutBack(found, saved tlog.Checkpoint) bool {
	if found.Origin == saved.Origin {
		return found.Size < saved.Size
	}
	return sign.Descends(found.Origin, saved.Origin)
}
