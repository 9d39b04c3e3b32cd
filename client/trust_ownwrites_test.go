package client

import (
	"errors"
	"testing"
)

// A proxy drops a write and forges its receipt, which is possible without Prove.
func TestDroppedWriteIsNoticedByNextRead(t *testing.T) {
	ctx := t.Context()
	for _, o := range []GetOptions{{}, {InclusionOnly: true}, {Version: AsOfSeq(20)}} {
		f, c, _ := signedFake(t, Options{UnprovenWrites: true})
		if _, err := c.Put(ctx, "k1", []byte("third"), PutOptions{}); err != nil {
			t.Fatal(err)
		}
		f.all, f.leaves = f.all[:20], f.leaves[:20]
		f.add(OpPut, "other", "x", "")
		c.own.locked(func() { c.own.size = 0 }) // The fake's proofs cannot honor as_of.
		if v, err := c.Get(ctx, "k1", o); !errors.As(err, new(*ProofError)) {
			t.Errorf("%+v: %+v, %v", o, v, err)
		}
		c.SetPin(c.Pin())
		if _, err := c.Get(ctx, "k1", GetOptions{}); err != nil {
			t.Errorf("after SetPin: %v", err)
		}
	}
}

// The idempotency key of an OutcomeUnknownError is as new as the write.
func TestRetryOfGeneratedKeyRejectsOldReceipt(t *testing.T) {
	ctx := t.Context()
	f, c, _ := signedFake(t, Options{NewKey: func() string { return "generated" }})
	if _, err := f.client(Options{}).Put(ctx, "a", nil, PutOptions{IdempotencyKey: "earlier"}); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Checkpoint(ctx); err != nil {
		t.Fatal(err)
	}
	f.receipts["generated"] = f.receipts["earlier"]
	for _, key := range []string{"", "generated"} {
		if r, err := c.Put(ctx, "a", nil, PutOptions{IdempotencyKey: key}); !Refused(err) {
			t.Errorf("key %q: %+v, %v", key, r, err)
		}
	}
}

func TestRecentMapIsBounded(t *testing.T) {
	var m recentMap[int, int]
	for i := range 3 * maxOwnWrites {
		m.set(i, i)
		if _, ok := m.get(max(0, i-maxOwnWrites/2)); !ok || len(m.newer)+len(m.older) > maxOwnWrites {
			t.Fatalf("after %d keys: found %v, %d kept", i, ok, len(m.newer)+len(m.older))
		}
	}
}
