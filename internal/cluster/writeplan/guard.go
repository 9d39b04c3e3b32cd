package writeplan

import "github.com/scribe-ledger/scribe/ledger/command"

// guardFacts describe a plan whose encryption keys have been chosen.
type guardFacts struct {
	assumed           command.Guard // by the plan's lookups
	size              uint64        // of the ledger, as those lookups saw it
	encrypts          bool          // a put of the plan has a subject
	ledgerHasSubjects bool          // the ledger's erasure revision is not 0
}

// decideGuard returns the guard that makes the plan's commands stale if their lookups are outdated
// when they are applied.
func decideGuard(f guardFacts) command.Guard {
	if f.assumed.IsSet() && !f.encrypts && !f.ledgerHasSubjects {
		// Only the ledger's first subject can invalidate the lookups. This guard adds no bytes, so
		// the writes of a ledger that never uses subjects do not grow.
		return command.Guard{AssumesNoSubjects: true}
	}
	guard := f.assumed
	guard.Size = f.size
	return guard
}
