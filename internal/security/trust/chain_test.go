package trust

import (
	"crypto/rand"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

func TestChainLeadsToTheSigner(t *testing.T) {
	const lost = 2 // the index of the key that replaces a lost one
	var keys []*sign.Key
	var changes []string
	for i := range MaxChanges {
		key, err := sign.NewKey("ledger.test", rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		keys = append(keys, key)
		change := sign.Change{Origin: key.Origin(), After: uint64(i), Cluster: "c", Reason: sign.Replaced, Keys: []sign.Public{{Verifier: key.Verifier()}}}
		signers := keys[max(0, i-1):]
		if reason, ok := map[int]sign.Reason{0: sign.Founded, lost: sign.Lost}[i]; ok {
			change.Reason, signers = reason, keys[i:]
		}
		text, err := change.Sign(signers...)
		if err != nil {
			t.Fatal(err)
		}
		changes = append(changes, text)
	}
	last := MaxChanges - 1
	for _, c := range []struct {
		signer, given      int
		hasChain, verifies bool
	}{{0, 0, false, true}, {1, 0, true, true}, {lost, 1, false, false}, {4, lost, true, true}, {4, 1, true, false},
		{4, 5, true, false}, {last, last - 100, true, true}} {
		note, err := sign.Checkpoint(&tlog.Checkpoint{Origin: "ledger.test"}, keys[c.signer])
		if err != nil {
			t.Fatal(err)
		}
		line, given := ChainLine(note, changes), keys[c.given].Verifier()
		_, err = sign.Open(note+line, FollowChain(note+line, []string{given})...)
		if (line != "") != c.hasChain || (err == nil) != c.verifies {
			t.Errorf("%+v: a line of %d bytes, %v", c, len(line), err)
		}
		if c.hasChain && c.verifies && !slices.Contains(ChainKeys(note+line), given) {
			t.Errorf("%+v: the chain does not list the given key", c)
		}
	}
}
