package checklist

// Risks are the decisions that an Event may have undone. A node assesses them once, at its first start in
// the new cluster, so that no later start can begin a restriction. They are zero for an Event that an
// earlier version has noted.
type Risks struct {
	// LacksCaptures indicates that a hold may look open although it was captured.
	LacksCaptures bool `json:"lacks_captures,omitempty"`
	// LacksRevocations indicates that the ledger is protected, and may accept a revoked access key.
	LacksRevocations bool `json:"lacks_revocations,omitempty"`
	// BlocksApplications indicates that those revocations may be of any age, as in a backup. A live
	// survivor lacks only the last moments, which do not justify an outage.
	BlocksApplications bool `json:"blocks_applications,omitempty"`

	Keys KeyAge `json:"keys,omitempty"`
}

// A KeyAge says whether a key store may have the keys of people who were erased.
type KeyAge string

const (
	// KeysCurrent is the store that the ledger's erasures have reached.
	KeysCurrent KeyAge = ""
	// KeysUnknown is a store that is empty or unreadable, may be a copy, or was down when the ledger was
	// lost. It may have or get older keys.
	KeysUnknown KeyAge = "unknown"
	// KeysOld is a store whose owner was itself still withholding values.
	KeysOld KeyAge = "old"
)

// mayUndoErasures reports whether a ledger must withhold its values. Old keys count even without
// subjects, because the ledger takes their store over, and its record must warn the next restore.
func (r Risks) mayUndoErasures(hasSubjects bool) bool {
	return r.Keys == KeysOld || (r.Keys == KeysUnknown && hasSubjects)
}
