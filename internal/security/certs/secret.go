package certs

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
)

// secret is a line of the file that Files.Secret names. It is never sent, logged or part of an error.
type secret []byte

const (
	// maxSecrets lets a new secret stand beside the one that it replaces, with room for a mistake.
	maxSecrets = 4
	// A proof can be tried against guesses by who received it, so a secret must be beyond guessing.
	minSecretBytes = 32
	maxSecretBytes = 1024
)

// secrets are the lines of a file, or what is wrong with them.
func secrets(data []byte) (all []secret, problem string) {
	for line := range bytes.Lines(data) {
		line = bytes.TrimSpace(line)
		switch {
		case len(line) == 0:
		case len(line) < minSecretBytes || len(line) > maxSecretBytes:
			return nil, fmt.Sprintf("holds a secret of %d characters; it takes %d to %d random ones, such as openssl rand -hex 32 makes",
				len(line), minSecretBytes, maxSecretBytes)
		case len(all) == maxSecrets:
			return nil, fmt.Sprintf("holds more than %d secrets; one is enough, and two while it is replaced", maxSecrets)
		default:
			all = append(all, secret(line))
		}
	}
	if all == nil {
		return nil, "holds no secret"
	}
	return all, ""
}

// isComment says that a line looks like the head that a tool gives to each of its files, which anybody can guess.
func (s secret) isComment() bool { return s[0] == '#' && bytes.ContainsRune(s, ' ') }

// side is one end of a connection.
type side string

const (
	dials   side = "the node that dials"
	accepts side = "the node that was dialled"
)

func (s side) other() side {
	if s == dials {
		return accepts
	}
	return dials
}

// proof shows that a side of a connection knows a secret.
type proof [sha256.Size]byte

// exporterLabel makes keys of a connection that are for proofs alone (RFC 5705, RFC 8446 §7.5).
const exporterLabel = "EXPORTER-scribe-member"

// prove makes a proof for each secret. Both ends of a connection have the same exported key, and no other connection has it: a proof
// that is passed on, or sent back, is worth nothing.
func prove(all []secret, of side, state *tls.ConnectionState) ([]proof, error) {
	key, err := state.ExportKeyingMaterial(exporterLabel, nil, sha256.Size)
	if err != nil {
		return nil, err
	}
	proofs := make([]proof, len(all))
	for i, s := range all {
		mac := hmac.New(sha256.New, s)
		_, _ = mac.Write([]byte(of)) // never fails
		_, _ = mac.Write(key)
		mac.Sum(proofs[i][:0])
	}
	return proofs, nil
}

// common says whether one of the proofs is one that is expected.
func common(expected, got []proof) bool {
	found := false
	for _, e := range expected {
		for _, g := range got {
			found = hmac.Equal(e[:], g[:]) || found
		}
	}
	return found
}
