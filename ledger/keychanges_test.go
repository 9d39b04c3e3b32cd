package ledger

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// TestKeyChanges checks that changes are returned in order, under either prefix and among client
// writes to the same key. In a protected ledger each change needs a principal.
func TestKeyChanges(t *testing.T) {
	l := newReplica(t, nil).l
	var want []string
	index := uint64(0)
	apply := func(data []byte) Result {
		t.Helper()
		index++
		return mustApply(t, l, index, data)
	}
	change := func(principal string, k *sign.Key) error {
		c := sign.Change{Origin: k.Origin(), Cluster: "c", Reason: sign.Replaced, After: uint64(len(want)), Keys: []sign.Public{{Verifier: k.Verifier()}}}
		text, err := c.Sign(k)
		if err != nil {
			t.Fatal(err)
		}
		data, err := command.EncodeSigners(command.Signers{Principal: principal, Note: text})
		if err != nil {
			t.Fatal(err)
		}
		if r := apply(data); r.Err != nil {
			return r.Err
		}
		want = append(want, text)
		return nil
	}
	check := func(want []string) {
		t.Helper()
		if got, err := l.KeyChanges(); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q, %v, want %q", got, err, want)
		}
	}
	if err := errors.Join(change("", signingKey(t, 1)), change("", signingKey(t, 2))); err != nil {
		t.Fatal(err)
	}
	for _, value := range []string{"", "eve", strings.Repeat("long", sign.MaxChangeBytes)} {
		apply(mustEncode(t, &Command{Ops: []WriteOp{{Op: tlog.OpPut, Key: command.SignersKey(""), Value: []byte(value)}}}))
	}
	check(want[1:]) // the first key appends nothing
	apply(keyCommand(t, nil, "", "root", access.Admin))
	if err := change("", signingKey(t, 3)); !errors.Is(err, ErrAnonymous) {
		t.Errorf("anonymous signing key change in a protected ledger: %v", err)
	}
	for seed := byte(3); seed < 5; seed++ {
		if err := change("root", signingKey(t, seed)); err != nil {
			t.Fatal(err)
		}
	}
	check(want[1:])
}
