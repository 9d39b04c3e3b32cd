package trust

import (
	"encoding/base64"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/sign"
)

// A key chain is a list of key changes that travels with a saved checkpoint, so that an earlier key
// can verify it offline. It has the form of a signature line, which other verifiers ignore. See
// docs/reference/format/trust.md.

const (
	chainID        = "keys"     // takes the place of the key ID
	chainKeyID     = "6b657973" // chainID in hex
	chainSeparator = "\x00"
	maxChainBytes  = 96 << 10 // before base64, so that the line fits beside all real signatures
)

// ChainLine returns the line to append to a signed checkpoint, given the ledger's key changes. It
// returns "" if no earlier key has endorsed the signer. A long chain loses its oldest changes.
func ChainLine(note string, changes []string) string {
	if len(changes) == 0 {
		return ""
	}

	signers, _ := Signers(note)
	end := len(changes)
	for end > 0 && !introduces(changes[end-1], signers) {
		end--
	}
	start, size := end, 0
	for start > 0 && (start == end || isHandover(changes[start])) {
		size += len(changes[start-1]) + len(chainSeparator)
		if size > maxChainBytes {
			break
		}
		start--
	}
	if start == end || !isHandover(changes[end-1]) {
		return ""
	}
	origin, _, _ := strings.Cut(note, "\n")
	data := chainID + strings.Join(changes[start:end], chainSeparator)
	return "— " + origin + " " + base64.StdEncoding.EncodeToString([]byte(data)) + "\n"
}

// introduces reports whether a change lists one of the signers without an expiry.
func introduces(text string, signers []string) bool {
	change, _, err := sign.ParseChange(text)
	return err == nil && slices.ContainsFunc(change.Keys, func(k sign.Public) bool { return k.Until == 0 && isAmong(k.Verifier, signers) })
}

// isAmong reports whether a verifier key has the name and ID of one of the signers.
func isAmong(key string, signers []string) bool {
	return slices.ContainsFunc(signers, func(id string) bool { return strings.HasPrefix(key, id+"+") })
}

// isHandover reports whether a change is a rotation or a failover, which the former key signs.
func isHandover(text string) bool {
	change, _, err := sign.ParseChange(text)
	_, isFailover := change.End()
	return err == nil && (change.Reason == sign.Replaced || isFailover)
}

// chainOf returns the unverified key chain of a signed checkpoint, or nil.
func chainOf(note string) []string {
	origin, _, _ := strings.Cut(note, "\n")
	for line := range strings.Lines(note) {
		encoded, isOwn := strings.CutPrefix(line, "— "+origin+" ")
		data, err := base64.StdEncoding.Strict().DecodeString(encoded)
		if chain, ok := strings.CutPrefix(string(data), chainID); isOwn && err == nil && ok {
			changes := strings.Split(chain, chainSeparator)
			return changes[:min(len(changes), MaxChanges)]
		}
	}
	return nil
}

// FollowChain returns the keys with which to check a saved checkpoint. These are the given keys if
// one of them claims to have signed it. Otherwise they are the keys without an expiry to which its
// key chain leads.
func FollowChain(note string, given []string) []string {
	signers, _ := Signers(note)
	if slices.ContainsFunc(given, func(key string) bool { return isAmong(strings.TrimSpace(key), signers) }) {
		return given
	}
	trimmed := strings.Fields(strings.Join(given, " "))
	return Keys{}.WithGiven(trimmed).Follow(chainOf(note)...).Permanent()
}

// ChainKeys returns the keys that a checkpoint's key chain lists. Listing a key proves nothing.
func ChainKeys(note string) (keys []string) {
	for _, text := range chainOf(note) {
		change, _, _ := sign.ParseChange(text)
		keys = append(keys, sign.VerifiersOf(change.Keys)...)
	}
	return keys
}
