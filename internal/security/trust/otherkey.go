package trust

import (
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// OtherKeyRemedy explains a checkpoint for which FileMayHaveOtherKey or CopyMayPredate holds.
const OtherKeyRemedy = "it is NOT verified: the signer may be an earlier or a later key of the ledger, or a forger's; " +
	"ask the ledger's operator for the verifier key with that ID"

// otherSigners returns the signers of a checkpoint that have the name of a trusted key. It returns
// nil if a trusted key claims to have signed.
func otherSigners(note string, trusted []string) []string {
	origin, _, _ := strings.Cut(note, "\n")
	isOwn := func(name string) bool { return strings.HasPrefix(name, origin+"+") }
	signers, _ := Signers(note)
	if !slices.ContainsFunc(trusted, isOwn) || slices.ContainsFunc(trusted, func(key string) bool { return isAmong(key, signers) }) {
		return nil
	}
	return slices.DeleteFunc(signers, func(id string) bool { return !isOwn(id) || id == origin+"+"+chainKeyID })
}

// FileMayHaveOtherKey reports whether a rotation or a lost key can explain why none of the keys
// from FollowChain has signed a saved checkpoint. The signer must have the name of one of them. A
// chain that lists one of them would have led to an honest signer. This proves nothing.
func FileMayHaveOtherKey(note string, trusted []string) bool {
	return len(otherSigners(note, trusted)) > 0 && !slices.ContainsFunc(chainOf(note), func(text string) bool {
		return slices.ContainsFunc(trusted, func(key string) bool { return strings.Contains(text, "\nkey "+key+"\n") })
	})
}

// CopyMayPredate reports whether the checkpoint of an archive, a backup or a data directory can be
// from before the trusted keys. own and changes are the copy's current keys and its key changes,
// which can be newer than its checkpoint. pin is the verifier's newest checkpoint, if any. This
// proves nothing.
func CopyMayPredate(note string, trusted, own, changes []string, pin string) bool {
	signers := otherSigners(note, trusted)
	seen, _, _ := tlog.ParseCheckpoint(note)
	if c, err := sign.Open(pin, trusted...); len(signers) == 0 || (err == nil && c.Origin == seen.Origin && c.Size <= seen.Size) {
		return false
	}
	return (len(own) > 0 && !slices.ContainsFunc(own, func(key string) bool { return slices.Contains(trusted, key) })) ||
		slices.ContainsFunc(changes, func(text string) bool {
			_, signatures, _ := strings.Cut(text, "\n\n")
			ids, _ := parseSigners(signatures)
			return slices.ContainsFunc(ids, func(id string) bool { return slices.Contains(signers, id) })
		})
}
