package certs

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/plaintext"
)

// A secret is one line of the Files.Secret file. It is never sent, logged or included in an error.
type secret []byte

const (
	// maxSecrets allows old and new secrets to coexist during rotation, with room to spare.
	maxSecrets = 4
	// The recipient of a proof can test guesses offline, so a secret must be unguessable.
	minSecretBytes = 32
	maxSecretBytes = 1024
)

// parseSecrets returns the secrets in a file, or a description of the problem.
//
// Older versions did not decode the file, so for them a byte-order mark or UTF-16 is part of a
// secret. A member therefore proves that it knows both forms of a secret. The undecoded form is for
// older members with the same file. The decoded form is for members whose file was saved in another
// encoding.
func parseSecrets(data string) (all []secret, problem string) {
	decoded, problem := splitSecrets(plaintext.Decode([]byte(data)))
	all, _ = splitSecrets(data) // nil if older versions reject the file
	for _, s := range decoded {
		if len(all) < maxSecrets && !slices.ContainsFunc(all, func(known secret) bool { return bytes.Equal(known, s) }) {
			all = append(all, s)
		}
	}
	if all == nil {
		return nil, problem
	}
	return all, ""
}

// splitSecrets returns the lines of text as secrets, or a description of the problem.
func splitSecrets(text string) (all []secret, problem string) {
	for line := range bytes.Lines([]byte(text)) {
		line = bytes.TrimSpace(line)
		switch {
		case len(line) == 0:
		case len(line) < minSecretBytes || len(line) > maxSecretBytes:
			return nil, fmt.Sprintf("holds a secret of %d characters; expected %d to %d random characters, such as the "+
				"output of openssl rand -hex 32",
				len(line), minSecretBytes, maxSecretBytes)
		case len(all) == maxSecrets:
			return nil, fmt.Sprintf("holds more than %d secrets; one is enough, or two during rotation", maxSecrets)
		default:
			all = append(all, secret(line))
		}
	}
	if all == nil {
		return nil, "holds no secret; copy the other members' secret, or create the first one with openssl rand -hex 32"
	}
	return all, ""
}

// isComment reports whether a line looks like a tool-generated header, which anyone could guess.
func (s secret) isComment() bool {
	line := plaintext.Decode(s)
	return strings.HasPrefix(line, "#") && strings.Contains(line, " ")
}

// side is one end of a connection. Its values are hashed into proofs and must not change.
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

// A proof shows that one side of a connection knows a secret.
type proof [sha256.Size]byte

// exporterLabel derives per-connection keys used only for proofs (RFC 5705, RFC 8446 §7.5).
const exporterLabel = "EXPORTER-scribe-member"

// makeProofs computes a proof for each secret. The exported key is unique to the connection and the
// side is included, so a relayed or reflected proof is worthless.
func makeProofs(all []secret, of side, state *tls.ConnectionState) ([]proof, error) {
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

// hasCommonProof reports whether any received proof is among those expected.
func hasCommonProof(expected, got []proof) bool {
	found := false
	for _, e := range expected {
		for _, g := range got {
			found = hmac.Equal(e[:], g[:]) || found
		}
	}
	return found
}
