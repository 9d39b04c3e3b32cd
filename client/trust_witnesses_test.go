package client

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"
)

// A new entry is proven once witnesses have cosigned it, and rejected if they never do.
func TestWitnessesAreAwaited(t *testing.T) {
	for _, cosign := range []bool{true, false} {
		f, c, k := signedFake(t, Options{Policy: quorum(22), AttemptTimeout: 5 * time.Second, MinBackoff: time.Minute})
		f.signer.shown = f.checkpoint(20)
		var waited time.Duration
		c.opts.Sleep = func(_ context.Context, d time.Duration) error {
			if waited += d; cosign && waited == time.Second {
				f.signer.shown = ""
				f.add(OpPut, "more", "x", "")
			}
			return nil
		}
		r, err := c.Put(t.Context(), "new", []byte("x"), PutOptions{Prove: true})
		if !cosign {
			// No repeat follows, because its backoff would exceed the call's time.
			if !errors.As(err, new(*UnwitnessedError)) || !errors.Is(err, ErrUnproven) || waited != cosignWait {
				t.Errorf("without witnesses, after %v: %v", waited, err)
			}
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		if e, err := CheckPortable(r.Proof, k.Verifier()); err != nil || e.CheckPolicy(quorum(22), k.Verifier()) != nil {
			t.Errorf("the receipt's proof does not meet the policy (%v):\n%s", err, r.Proof)
		}
	}
}

// The proof under the cosigned checkpoint must not replace the record that the caller has checked.
func TestEntryMustNotChangeWhileWitnessesAreAwaited(t *testing.T) {
	f, c, _ := signedFake(t, Options{Policy: quorum(22)})
	entry := f.add(OpPut, "new", "x", "")
	f.signer.shown = f.checkpoint(20)
	c.opts.Sleep = func(context.Context, time.Duration) error {
		f.all[entry.Seq].Principal = "mallory"
		f.redate(entry.Seq)
		f.signer.shown = ""
		f.add(OpPut, "more", "x", "")
		return nil
	}

	_, err := c.Verify(t.Context(), "new", VerifyOptions{})
	if !Refused(err) || !strings.Contains(err.Error(), "have different records") {
		t.Errorf("got %v, want a rejection of the second proof", err)
	}
}

func TestPolicyIsAStep(t *testing.T) {
	for _, policy := range []Policy{nil, quorum(1)} {
		_, c, _ := signedFake(t, Options{Policy: policy})
		e, err := c.Verify(t.Context(), "k1", VerifyOptions{})
		if err != nil || slices.ContainsFunc(e.Steps, func(s Step) bool { return s.Name == "policy" }) != (policy != nil) {
			t.Errorf("policy %v: %+v, %v", policy, e, err)
		}
	}
}
