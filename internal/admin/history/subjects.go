package history

import (
	"encoding/binary"
	"errors"
	"maps"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

const fingerprintBytes = 8

// A SubjectSet holds the subjects that have a value in an export. It keeps only the first half of each
// id, which is a hash. A collision would list an erasure too many, and never one too few.
type SubjectSet map[uint64]struct{}

func fingerprintOf(subjectID string) (uint64, error) {
	id, err := erasure.ParseSubjectID(subjectID)
	return binary.BigEndian.Uint64(id[:]), err
}

// AddRow adds the subject of a row with this op and subject id, if the row is a value that has one.
func (s SubjectSet) AddRow(op, subjectID string) error {
	if op == opErasure || op == opExpiry || subjectID == "" {
		return nil
	}
	fingerprint, err := fingerprintOf(subjectID)
	if err != nil {
		return err
	}
	s[fingerprint] = struct{}{}
	return nil
}

// mayHave reports whether the subject is in the set, or its id is too malformed to tell.
func (s SubjectSet) mayHave(subjectID string) bool {
	fingerprint, err := fingerprintOf(subjectID)
	_, isMember := s[fingerprint]
	return isMember || err != nil
}

// Encode returns the set in the form that AddEncoded accepts. Equal sets have equal encodings.
func (s SubjectSet) Encode() []byte {
	encoded := make([]byte, 0, len(s)*fingerprintBytes)
	for _, fingerprint := range slices.Sorted(maps.Keys(s)) {
		encoded = binary.BigEndian.AppendUint64(encoded, fingerprint)
	}
	return encoded
}

// AddEncoded adds the subjects of a set that Encode has returned.
func (s SubjectSet) AddEncoded(encoded []byte) error {
	if len(encoded)%fingerprintBytes != 0 {
		return errors.New("the list of subjects is truncated")
	}
	for fingerprint := range slices.Chunk(encoded, fingerprintBytes) {
		s[binary.BigEndian.Uint64(fingerprint)] = struct{}{}
	}
	return nil
}
