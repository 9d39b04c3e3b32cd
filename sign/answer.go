package sign

import (
	"crypto/sha256"
	"encoding/base64"
	"strings"
)

// answerText returns the text of the note for the statement of a signed answer. Its second line is not a
// number, so it cannot be mistaken for a checkpoint.
func answerText(statement []byte) string {
	sum := sha256.Sum256(statement)
	return "scribe signed answer v1\n" + base64.StdEncoding.EncodeToString(sum[:]) + "\n"
}

// Answer returns the signature lines for the statement of a signed answer
// (docs/reference/format/answer.md).
func Answer(statement []byte, keys ...*Key) (string, error) {
	note, err := signText(answerText(statement), keys...)
	_, signatures, _ := strings.Cut(note, "\n\n")
	return signatures, err
}

// CheckAnswer checks the result of Answer for an origin, as Open does. It may return ErrUnsigned or ErrKey.
func CheckAnswer(statement []byte, signatures, origin string, verifiers ...string) error {
	return (*KeyCache)(nil).CheckAnswer(statement, signatures, origin, verifiers...)
}

// CheckAnswer is like the function [CheckAnswer].
func (kc *KeyCache) CheckAnswer(statement []byte, signatures, origin string, verifiers ...string) error {
	if strings.Contains("\n"+signatures, "\n\n") { // The signed text would continue up to the empty line.
		return ErrUnsigned
	}
	return kc.checkSignatures(answerText(statement)+"\n"+signatures, origin, verifiers)
}
