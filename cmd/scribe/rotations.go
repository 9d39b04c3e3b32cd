package main

import (
	"context"
	"encoding/json"
	"os"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/plaintext"
	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/sign"
)

// rotationsSuffix is appended to the name of a known ledger's state file.
const rotationsSuffix = ".rotations"

// A rotation is the first remembered checkpoint that the key of a key change has signed. Earlier
// keys have signed no larger checkpoint without it. The pin cannot tell that, because it moves on.
type rotation struct {
	Origin string `json:"origin"`
	After  uint64 `json:"after"` // identifies the change; see sign.Change
	Size   uint64 `json:"size"`
}

// readRotations returns the rotations of a state file, or none if they cannot be read.
func readRotations(file string) (list []rotation) {
	b, err := os.ReadFile(file + rotationsSuffix)
	if err != nil || json.Unmarshal([]byte(plaintext.Decode(b)), &list) != nil {
		return nil
	}
	return list
}

// signingChange returns the newest of the changes whose key without an expiry has signed a note. It
// returns the zero value if there is none, as for the ledger's first key.
func signingChange(note string, changes []string) sign.Change {
	for _, text := range slices.Backward(changes) {
		change, _, _ := sign.ParseChange(text) // Only valid changes are stored.
		if _, err := sign.Open(note, trust.Keys{Current: change.Keys}.Permanent()...); err == nil {
			return change
		}
	}
	return sign.Change{}
}

// recordRotation records the pin of a state file if it is the first that its key has signed.
func recordRotation(ctx context.Context, file string) error {
	s, err := trust.Load(file)
	if err != nil {
		return err
	}
	change := signingChange(s.Pin.Note, s.Keys.Changes)
	isRecorded := func(r rotation) bool { return r.Origin == change.Origin && r.After == change.After }
	if change.After == 0 || slices.ContainsFunc(readRotations(file), isRecorded) {
		return nil
	}
	lock, err := trust.Lock(ctx, file)
	if err != nil {
		return err
	}
	defer lock.Close()
	list := append(readRotations(file), rotation{change.Origin, change.After, s.Pin.Size})
	b, _ := json.Marshal(list[max(0, len(list)-trust.MaxChanges):]) // Strings and numbers always encode.
	return trust.Store(file+rotationsSuffix, b)
}

// retirementSize returns the size of the first remembered checkpoint that a later key than the
// signer of a note has signed, or else that of the pin. s is the content of the state file.
func retirementSize(file string, s trust.State, note string) uint64 {
	size := s.Pin.Size
	origin, _, _ := strings.Cut(note, "\n")
	after := signingChange(note, s.Keys.Changes).After
	for _, r := range readRotations(file) {
		if r.Origin == origin && r.After > after {
			size = min(size, r.Size)
		}
	}
	return size
}
