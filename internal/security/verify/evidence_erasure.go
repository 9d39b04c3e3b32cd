package verify

import (
	"bytes"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/tlog"
)

// A wireErasure is the status of a subject, with its inclusion proof.
type wireErasure struct {
	wireIncluded
	Status *string `json:"status"`
}

// checkErasures verifies that statuses prove exactly the erasures that records claim, and marks the
// records that have expired.
func checkErasures(statuses []wireErasure, records []EvidenceRecord, under *tlog.Checkpoint) error {
	if statuses != nil && len(statuses) == 0 {
		return invalidProof("document", "an empty list of erasures must be omitted")
	}
	proven, err := proveStatuses(statuses, under)
	if err != nil {
		return err
	}
	used := make(map[erasure.SubjectID]bool, len(proven))
	for i := range records {
		if r := &records[i]; r.Erased {
			envelope, _, _ := EnvelopeOf(&r.Record)
			used[envelope.Key.Subject] = true
			if !proven[envelope.Key.Subject].IsErased(envelope.Key) {
				return invalidProof("status", "the file does not prove that entry %d is erased", r.Seq)
			}
			r.Expired = proven[envelope.Key.Subject].IsExpiry()
		}
	}
	if len(used) < len(proven) {
		return invalidProof("status", "the file has the status of a subject with no erased record")
	}
	return nil
}

// A ProvenStatus is one version of a subject's status.
type ProvenStatus struct {
	erasure.Status
	Seq uint64 // of its entry
}

// CheckStatuses verifies a response of POST /v1/proof/erasure under a trusted checkpoint, and returns
// the statuses that it proves.
func CheckStatuses(document []byte, under *tlog.Checkpoint) (map[erasure.SubjectID]ProvenStatus, error) {
	var w struct {
		Erasures []wireErasure `json:"erasures"`
	}
	if err := decodeStrict(document, &w); err != nil {
		return nil, invalidProof("document", "%w", err)
	}
	return proveStatuses(w.Erasures, under)
}

// proveStatuses verifies the inclusion of statuses, which must be in the order of their subjects.
func proveStatuses(statuses []wireErasure, under *tlog.Checkpoint) (map[erasure.SubjectID]ProvenStatus, error) {
	proven := make(map[erasure.SubjectID]ProvenStatus, len(statuses))
	var previous []byte
	for i := range statuses {
		w := &statuses[i]
		if w.Status == nil {
			return nil, invalidProof("status", "erasure %d: a field is missing", i+1)
		}
		r, err := w.verify(under)
		if err != nil {
			return nil, invalidProof("status", "erasure %d: %w", i+1, err)
		}
		id, status, err := CheckStatus(&r, *w.Status)
		if err != nil {
			return nil, err
		}
		if bytes.Compare(previous, r.Key) >= 0 {
			return nil, invalidProof("status", "erasure %d is out of order", i+1)
		}
		proven[id], previous = ProvenStatus{Status: status, Seq: r.Seq}, r.Key
	}
	return proven, nil
}
