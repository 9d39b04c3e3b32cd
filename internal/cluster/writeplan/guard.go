package writeplan

import "github.com/scribe-ledger/scribe/ledger/command"

// guardFacts describe a plan whose encryption keys have been chosen.
type guardFacts struct {
	assumed           command.Guard // by the plan's lookups
	size              uint64        // of the ledger, as those lookups saw it
	level             uint16        // the cluster's feature level
	encrypts          bool          // a put of the plan has a subject
	ledgerHasSubjects bool          // the ledger's erasure revision is not 0
}

// decideGuard returns the guard that makes the plan's commands stale if their lookups are outdated
// when they are applied.
func decideGuard(f guardFacts) command.Guard {
	switch {
	case f.level < command.LevelGuard:
		// An older member could not decode a guard. A concurrent write then goes unnoticed.
		return command.Guard{}
	case f.assumed.IsSet() && !f.encrypts && !f.ledgerHasSubjects:
		// Only the ledger's first subject can invalidate the lookups. This guard adds no bytes, so
		// the writes of a ledger that never uses subjects do not grow.
		return command.Guard{AssumesNoSubjects: true}
	default:
		guard := f.assumed
		guard.Size = f.size
		return guard
	}
}
