package trust

import (
	"math"
	"regexp"
	"strings"

	"github.com/scribe-ledger/scribe/sign"
)

// KeptEntries returns the number of entries that two origins share according to the restores that
// separate them. It reports whether a restore leads from the history of pinned to seen. A ledger
// lists only its latest restore, so the number is 0 if an earlier one has left that history.
func KeptEntries(changes []string, pinned, seen string) (kept uint64, isDeclared bool) {
	kept = math.MaxUint64
	hasUnlisted := false
	for _, text := range changes {
		change, _, err := sign.ParseChange(text)
		leadsToSeen := sign.Descends(change.Origin, seen)
		if err == nil && change.Former.Origin != "" && leadsToSeen != sign.Descends(change.Origin, pinned) {
			kept = min(kept, change.Former.Size)
			isDeclared = isDeclared || (leadsToSeen && sign.Descends(change.Former.Origin, pinned))
			hasUnlisted = hasUnlisted || (leadsToSeen && IsAcrossRestore(change.Former.Origin, []string{pinned}))
		}
	}
	if hasUnlisted && !isDeclared {
		return 0, true
	}
	return kept, isDeclared
}

// restoreSuffixes matches what restores have appended to a ledger's first origin.
var restoreSuffixes = regexp.MustCompile(`(/[0-9a-f]{8})+$`)

// IsAcrossRestore reports whether a restore may separate a checkpoint from the verifier keys: none
// of them is for its origin, but one is for another origin of the same ledger. Anyone can choose
// such an origin, so this proves nothing.
func IsAcrossRestore(origin string, verifiers []string) (isAcross bool) {
	for _, key := range verifiers {
		other, _, _ := strings.Cut(key, "+")
		if other == origin {
			return false
		}
		isAcross = isAcross || sign.Descends(restoreSuffixes.ReplaceAllString(other, ""), origin) ||
			sign.Descends(restoreSuffixes.ReplaceAllString(origin, ""), other)
	}
	return isAcross
}
