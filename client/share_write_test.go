package client

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
)

func TestWriteAsksForConsistencyWithTheLastReceivedCheckpoint(t *testing.T) {
	c, err := New([]string{"http://127.0.0.1:1"}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		size uint64
		want string
	}{{900, "since=900"}, {7, "since=7"}} { // A false size does not persist.
		answer := stateproof.Answer{Proof: &stateproof.Proof{Size: tc.size}}
		c.expectPin(&writeProofs{Answer: answer.Append(nil)})
		r := call{proofs: proveSigned}
		if p := c.requestProofs(&r); !strings.HasSuffix(r.params, tc.want) || p.view.pin != tc.size {
			t.Errorf("the parameters are %q and the expected pin is %d, want %s", r.params, p.view.pin, tc.want)
		}
	}
}
