package trust

import (
	"math/rand/v2"
	"testing"

	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

func TestCopyMayPredate(t *testing.T) {
	must := func(text string, err error) string {
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	var keys []*sign.Key
	for i, origin := range []string{"test", "test", "test", "other"} {
		key, err := sign.NewKey(origin, rand.NewChaCha8([32]byte{byte(i)}))
		must("", err)
		keys = append(keys, key)
	}
	old, next, forger, foreign := keys[0], keys[1], keys[2], keys[3]
	signed := func(size uint64, key *sign.Key) string {
		return must(sign.Checkpoint(&tlog.Checkpoint{Origin: key.Origin(), Size: size}, key))
	}
	change := sign.Change{Origin: "test", After: 1, Cluster: "c", Reason: sign.Replaced, Keys: []sign.Public{{Verifier: next.Verifier()}}}
	rotated := []string{must(change.Sign(old, next))}
	for name, c := range map[string]struct {
		signer, own *sign.Key
		changes     []string
		pin         string
		want        bool
	}{
		"before the rotation":           {signer: old, own: old, want: true},
		"only its checkpoint is older":  {signer: old, own: next, changes: rotated, want: true},
		"pinned under the old key":      {signer: old, own: old, pin: signed(5, old), want: true},
		"larger pin of the trusted key": {signer: old, own: old, pin: signed(11, next), want: true},
		"beyond the retirement":         {signer: old, own: old, pin: signed(10, next)},
		"signer that the copy lacks":    {signer: forger, own: next, changes: rotated},
		"trusted signer":                {signer: next, own: old},
		"another ledger":                {signer: foreign, own: foreign},
	} {
		if got := CopyMayPredate(signed(10, c.signer), []string{next.Verifier()}, []string{c.own.Verifier()}, c.changes, c.pin); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
