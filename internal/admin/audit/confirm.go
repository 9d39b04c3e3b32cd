package audit

// This file decides when an auditor cosigns. It performs no I/O. A confirmation tells everyone who
// has the auditor's key that every entry of a checkpoint has passed every check, and it cannot be
// withdrawn. runStep stores the decision in Report.Confirmable, and scribe audit --cosign then
// signs and publishes the checkpoint without further conditions.

// stepOutcome describes a finished audit step.
type stepOutcome struct {
	// hasFailed indicates that an error ended the step, such as an unreachable source, or a new key
	// or a loss of entries that the user has not accepted.
	hasFailed bool
	// isAccepted indicates that the checkpoint is signed by a trusted key, satisfies
	// Options.Policy, and is consistent with the checkpoints that were seen before.
	isAccepted bool
	// isBehind indicates that the source's checkpoint is older than one that was seen before.
	isBehind bool
	// hasFindings includes the findings of earlier steps, which the state keeps.
	hasFindings bool
	// hasSkippedValues indicates Options.NoValues.
	hasSkippedValues bool
	// hasPendingTransfer indicates that the adds of a book's last record belong after the checkpoint.
	hasPendingTransfer bool
	// isStateComplete indicates that no older version of the auditor has audited any of the
	// entries.
	isStateComplete bool
	// audited counts the entries of this step and earlier ones. Without an error or a finding,
	// these are all entries of an accepted checkpoint (checkComplete).
	audited uint64
}

// canConfirm reports whether the auditor may cosign the checkpoint of a step.
//
// A confirmation does not cover kept answers, so an answer log that is damaged, missing or not
// fully checked does not prevent one. An answer that is proven false is a finding, and does.
func canConfirm(o stepOutcome) bool {
	switch {
	case o.hasFailed:
		// Some checks have not run.
		return false
	case o.isBehind, !o.isAccepted:
		// No entry was compared with this checkpoint.
		return false
	case o.hasFindings:
		// Every later checkpoint contains the violation too. A finding about a corrupt copy lasts
		// until the operator runs an audit with Options.All.
		return false
	case o.hasSkippedValues:
		// Values, indexes and subjects' statuses were not checked.
		return false
	case o.hasPendingTransfer:
		// Only later entries can show whether the record keeps the account rules.
		return false
	case !o.isStateComplete:
		// An older version has fewer checks.
		return false
	}
	// An empty ledger has nothing to confirm.
	return o.audited > 0
}

// mustRestart reports whether an audit with opts must discard the progress in s, and start at entry
// 0. That is what lets canConfirm rely on the entries of earlier steps.
func mustRestart(s *State, opts *Options) bool {
	lacksValues := s.NoValues && !opts.NoValues
	lacksNewerChecks := opts.Confirm && !s.isComplete
	return opts.All || lacksValues || lacksNewerChecks
}
