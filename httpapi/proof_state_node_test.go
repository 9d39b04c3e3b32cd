package httpapi_test

import (
	"fmt"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestStateProofHasOnlyReadableValues(t *testing.T) {
	c := startNode(t)
	c.put("u/1", "one", "ann")
	c.put("u/2", "two", "ben")
	c.admin(200, "erase", "ben")
	r := stateproof.Request{Values: true, Keys: [][]byte{[]byte("u/1"), []byte("u/2")}}
	wantValues := func(want string) {
		t.Helper()
		p, err := stateproof.Decode([]byte(c.want(200, "POST /v1/proof/state "+string(r.Append(nil)), "Content-Type: "+stateproof.MediaType).body))
		testkit.NoError(t, err)
		got := ""
		for _, v := range p.Values {
			got += fmt.Sprintf("%s@%s+%d", v.Data, v.Subject, len(v.Salt))
		}
		if got != want {
			t.Errorf("got the values %q, want %q", got, want)
		}
	}
	wantValues("one@ann+32")
	c.loseObjects("subjects/")
	wantValues("")
}
