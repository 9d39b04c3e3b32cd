package cosig

import (
	"crypto/ed25519"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"time"
)

const (
	sigPrefix = "— " // starts each signature line of a signed note
	timeBytes = 8
)

var (
	// ErrNotSigned indicates that a note has no line with the name and ID of a key.
	ErrNotSigned = errors.New("no signature by the witness's key")
	errForged    = errors.New("the signature does not verify: it is for another log, size or root, or by another key")
)

// A Cosignature is a verified signature line.
type Cosignature struct {
	Line string // a signature line of a signed note, including the newline
	Time time.Time
}

// Find searches the signature lines for k's cosignature of the checkpoint text, skipping
// lines from other keys. It returns ErrNotSigned if no line has k's name and ID, and errForged if
// any such line fails verification, even if another one is valid.
func (k *Key) Find(text, lines string) (Cosignature, error) {
	found := Cosignature{}
	for line := range strings.Lines(lines) {
		signature, ok := k.parseOwnLine(line)
		if !ok {
			continue
		}
		if len(signature) != timeBytes+ed25519.SignatureSize {
			return Cosignature{}, errForged
		}
		seconds := binary.BigEndian.Uint64(signature)
		if seconds == 0 || seconds > 1<<62 || !ed25519.Verify(k.public, signedText(text, seconds), signature[timeBytes:]) {
			return Cosignature{}, errForged
		}
		if found.Line == "" {
			found = Cosignature{line, time.Unix(int64(seconds), 0)}
		}
	}
	if found.Line == "" {
		return Cosignature{}, ErrNotSigned
	}
	return found, nil
}

// parseOwnLine returns the signature in line if the line has this key's name and ID.
func (k *Key) parseOwnLine(line string) ([]byte, bool) {
	rest, ok1 := strings.CutPrefix(line, sigPrefix)
	rest, ok2 := strings.CutSuffix(rest, "\n")
	name, encoded, ok3 := strings.Cut(rest, " ")
	if !ok1 || !ok2 || !ok3 || name != k.name {
		return nil, false
	}
	b, ok := decodeBase64(encoded)
	if !ok || len(b) < idBytes || binary.BigEndian.Uint32(b) != k.id {
		return nil, false
	}
	return b[idBytes:], true
}

// signedText returns the message that a witness signs: the checkpoint with a domain separation
// header.
func signedText(checkpoint string, seconds uint64) []byte {
	return fmt.Appendf(nil, "cosignature/v1\ntime %d\n%s", seconds, checkpoint)
}
