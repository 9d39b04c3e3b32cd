package erasure

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// MaxNameBytes limits the name of a subject.
const MaxNameBytes = 255

// CheckName returns an error unless name can name a subject. Errors do not quote the name, because
// they may be logged.
func CheckName(name string) error {
	switch {
	case name == "":
		return errors.New("the subject is empty; omit it to store a value that cannot be erased")
	case len(name) > MaxNameBytes:
		return fmt.Errorf("a subject must have at most %d bytes, got %d", MaxNameBytes, len(name))
	case !utf8.ValidString(name):
		return errors.New("a subject must be UTF-8")
	case strings.ContainsFunc(name, unicode.IsControl):
		return errors.New("a subject must not contain control characters")
	case strings.Trim(name, " ") != name:
		return errors.New("a subject must not start or end with a space")
	}
	return nil
}

// A Salt is the secret that opens a commitment to a subject's name or to one value.
type Salt [32]byte

// A SubjectID is the pseudonym of a subject in the ledger and in the key store.
type SubjectID [16]byte

// NewSubjectID returns the ID that commits to name.
func NewSubjectID(salt *Salt, name string) SubjectID {
	var buf [64 + MaxNameBytes]byte
	sum := sha256.Sum256(append(append(append(buf[:0], "scribe-subject-v1\n"...), salt[:]...), name...))
	return SubjectID(sum[:len(SubjectID{})])
}

// ParseSubjectID parses 32 hexadecimal digits.
func ParseSubjectID(text string) (id SubjectID, err error) {
	b, err := hex.DecodeString(text)
	if err != nil || len(b) != len(id) {
		return id, errors.New("the id of a subject must be 32 hexadecimal digits")
	}
	return SubjectID(b), nil
}

func (id SubjectID) String() string { return hex.EncodeToString(id[:]) }

// MarshalText implements encoding.TextMarshaler.
func (id SubjectID) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, id[:]), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (id *SubjectID) UnmarshalText(text []byte) (err error) {
	*id, err = ParseSubjectID(string(text))
	return err
}

// A KeyID names a key of a subject.
type KeyID struct {
	Subject    SubjectID
	Generation uint32 // from 1
	// Random distinguishes keys of one generation, which members can create concurrently.
	Random [6]byte
}
