package sign

import (
	"cmp"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// A succession is the change with which a ledger goes on after a fail-over. It says at which size and root the former origin ends. It is
// no checkpoint, so it contradicts none that the lost region has signed behind that size.

// MaxSuccessions bounds the successions that a ledger remembers, and so the fail-overs that a client can sleep through.
const MaxSuccessions = 32

// End returns where the former origin ends, and whether the change is a succession.
func (c *Change) End() (tlog.Checkpoint, bool) {
	return tlog.Checkpoint{Origin: c.Former.Origin, Size: c.Former.Size, Root: c.Former.Root}, c.Former.Root != merkle.Hash{}
}

// Succeed is HandOver for a succession: a trusted key of the former origin, which has no end, has signed it. The new keys then take the
// place of all keys of that origin.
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

// Origin is the origin that the key signs for.
func (p Public) Origin() string {
	origin, _, _ := strings.Cut(p.Verifier, "+")
	return origin
}

// WithUnlisted adds the changes that are no entries to those that are: each succession in its place, and then the last restore.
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

// InOrder returns the notes of changes in the order that they claim for themselves.
func InOrder(notes []string) []string {
	return slices.SortedStableFunc(slices.Values(notes), func(a, b string) int { return cmp.Compare(changesBefore(a), changesBefore(b)) })
}
