package trust

import (
	"math"

	"github.com/scribe-ledger/scribe/sign"
)

// KeptEntries returns the number of entries that two origins share according to the restores that
// separate them. It reports whether a restore leads from the history of pinned to seen.
func KeptEntries(changes []string, pinned, seen string) (kept uint64, isDeclared bool) {
	kept = math.MaxUint64
	for _, text := range changes {
		change, _, err := sign.ParseChange(text)
		leadsToSeen := sign.Descends(change.Origin, seen)
		if err == nil && change.Former.Origin != "" && leadsToSeen != sign.Descends(change.Origin, pinned) {
			kept = min(kept, change.Former.Size)
			isDeclared = isDeclared || leadsToSeen && sign.Descends(change.Former.Origin, pinned)
		}
	}
	return kept, isDeclared
}
