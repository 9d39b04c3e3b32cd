package sign

import (
	"cmp"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// A succession is the key change that a ledger continues with after a failover. It states the size
// and root at which the former origin ends. It is not a checkpoint, so it does not contradict
// checkpoints that the lost region signed beyond that size.

// MaxSuccessions is the number of successions that a ledger remembers, and therefore the number of
// failovers that a client can miss.
const MaxSuccessions = 32

// End returns the end of the former origin and reports whether the change is a succession.
func (c *Change) End() (tlog.Checkpoint, bool) {
	return tlog.Checkpoint{Origin: c.Former.Origin, Size: c.Former.Size, Root: c.Former.Root}, c.Former.Root != merkle.Hash{}
}

// Succeed is like HandOver for a succession. The change must be signed by a trusted key of the
// former origin that has no expiry. The new keys then replace all keys of that origin.
func Succeed(trusted []Public, change *Change, signed []string) ([]Public, bool) {
	former := func(k Public) bool { return k.Origin() == change.Former.Origin }
	vouches := func(k Public) bool { return former(k) && k.Until == 0 && slices.Contains(signed, k.Verifier) }
	if _, ok := change.End(); !ok || !slices.ContainsFunc(trusted, vouches) {
		return trusted, false
	}
	next := slices.DeleteFunc(slices.Clone(trusted), former)
	for _, k := range change.Keys {
		if !slices.Contains(VerifiersOf(next), k.Verifier) {
			next = append(next, k)
		}
	}
	return next, true
}

// Origin returns the origin that the key signs for.
func (p Public) Origin() string {
	origin, _, _ := strings.Cut(p.Verifier, "+")
	return origin
}

// WithUnlisted adds the key changes that are not stored as ledger entries to notes, which holds
// those that are. It merges the successions into notes in the order of InOrder, and appends the
// latest restore unless it is one of the successions.
func (s *State) WithUnlisted(notes []string) []string {
	if s == nil {
		return notes
	}
	if len(s.Successions) > 0 {
		notes = InOrder(slices.Concat(notes, s.Successions))
	}
	if s.Restored != "" && !slices.Contains(s.Successions, s.Restored) {
		notes = append(notes, s.Restored)
	}
	return notes
}

// InOrder returns the notes sorted by their unverified Change.After.
func InOrder(notes []string) []string {
	return slices.SortedStableFunc(slices.Values(notes), func(a, b string) int { return cmp.Compare(changesBefore(a), changesBefore(b)) })
}
