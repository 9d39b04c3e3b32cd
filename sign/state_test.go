package sign_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

func publicKeys(keys ...*sign.Key) (out []sign.Public) {
	for _, k := range keys {
		out = append(out, sign.Public{Verifier: k.Verifier()})
	}
	return out
}

func applyChange(t testing.TB, s *sign.State, c sign.Change, keys ...*sign.Key) *sign.State {
	t.Helper()
	text, err := c.Sign(keys...)
	if err != nil {
		t.Fatal(err)
	}
	next, err := s.WithChange(text)
	if err != nil {
		t.Fatal(err)
	}
	again, err := sign.Decode(next.Encode())
	if err != nil || !again.Equal(next) {
		t.Fatalf("%+v is read back as %+v, %v", next, again, err)
	}
	return next
}

func initialState(t testing.TB, k *sign.Key) *sign.State {
	return applyChange(t, nil, sign.Change{Origin: k.Origin(), Cluster: "c1", Reason: sign.Founded, Keys: publicKeys(k)}, k)
}

func TestCheckpointsOfTheState(t *testing.T) {
	k, other := newKey(t, origin, 1), newKey(t, origin, 2)
	s := initialState(t, k)
	same := func(*tlog.Checkpoint) error { return nil }
	take := func(text string, shown bool) {
		t.Helper()
		next, err := s.WithCheckpoint(text, shown, 100, same)
		if err != nil {
			t.Fatal(err)
		}
		s = next
	}
	expect := func(newest, shown uint64) {
		t.Helper()
		if s.Newest.Size != newest || s.Shown.Size != shown {
			t.Fatalf("newest %d, shown %d, want %d and %d", s.Newest.Size, s.Shown.Size, newest, shown)
		}
	}
	take(signedNote(t, 10, k), true)
	expect(10, 10)
	take(signedNote(t, 20, k), false)
	expect(20, 10)
	take(signedNote(t, 15, k), true) // the cosignatures arrived late
	expect(20, 15)
	take(signedNote(t, 12, k), true)
	take(signedNote(t, 30, other), true)
	take(signedNote(t, 101, k), true)
	take("rubbish", true)
	expect(20, 15)

	diverged := errors.New("another root")
	if _, err := s.WithCheckpoint(signedNote(t, 40, k), true, 100, func(c *tlog.Checkpoint) error {
		if c.Size != 40 || c.Root != rootOf(40) {
			t.Errorf("%+v is compared", c)
		}
		return diverged
	}); !errors.Is(err, diverged) {
		t.Errorf("another root: %v", err)
	}
	if next, err := (*sign.State)(nil).WithCheckpoint(signedNote(t, 40, k), true, 100, same); next != nil || err != nil {
		t.Errorf("a ledger without a key: %v, %v", next, err)
	}
}

func TestChangeOfKeys(t *testing.T) {
	old, fresh, restored := newKey(t, origin, 1), newKey(t, origin, 2), newKey(t, origin+"/c2", 3)
	s := initialState(t, old)
	s, _ = s.WithCheckpoint(signedNote(t, 10, old), true, 10, func(*tlog.Checkpoint) error { return nil })
	both := applyChange(t, s, sign.Change{Origin: origin, After: 1, Cluster: "c1", Reason: sign.Replaced,
		Keys: []sign.Public{{Verifier: fresh.Verifier()}, {Verifier: old.Verifier(), Until: 5}}}, fresh, old)
	if both.Newest.Size != 10 || len(both.Verifiers(4)) != 2 || len(both.Verifiers(5)) != 1 || both.Verifiers(5)[0] != fresh.Verifier() {
		t.Errorf("%+v", both)
	}
	for name, c := range map[string]sign.Change{
		"based on older keys": {Origin: origin, After: 0, Cluster: "c1", Reason: sign.Lost, Keys: publicKeys(fresh)},
		"another origin":      {Origin: restored.Origin(), After: 2, Cluster: "c1", Reason: sign.Lost, Keys: publicKeys(restored)},
	} {
		k := fresh
		if c.Origin != origin {
			k = restored
		}
		text, err := c.Sign(k)
		if err != nil {
			t.Fatal(name, err)
		}
		if _, err := both.WithChange(text); err == nil {
			t.Errorf("%s was accepted", name)
		}
	}
	after := applyChange(t, both, sign.Change{Origin: restored.Origin(), After: 2, Cluster: "c2", Reason: sign.Restored,
		Former: sign.Former{Origin: origin, Size: 8}, Keys: publicKeys(restored)}, restored)
	if !both.Inherited("c2") || after.Inherited("c2") || after.Newest.Note != "" || after.Changes != 3 ||
		after.First != origin {
		t.Errorf("%+v", after)
	}
}

// Changing any byte of a change invalidates it or one of its signatures.
func TestChangeIsSigned(t *testing.T) {
	old, fresh := newKey(t, origin, 1), newKey(t, origin, 2)
	c := sign.Change{Origin: origin, After: 1, Cluster: "c1", Reason: sign.Replaced,
		Keys: []sign.Public{{Verifier: fresh.Verifier(), Until: 1_900_000_000_000_000}}}
	text, err := c.Sign(fresh, old)
	if err != nil {
		t.Fatal(err)
	}
	if _, signed, err := sign.ParseChange(text, old.Verifier()); err != nil || len(signed) != 2 {
		t.Fatal(signed, err)
	}
	for i := range text {
		b := []byte(text)
		b[i] ^= 1
		if _, signed, err := sign.ParseChange(string(b), old.Verifier()); err == nil && len(signed) == 2 {
			t.Errorf("byte %d changed: %q", i, b)
		}
	}
	if _, err := c.Sign(old); !errors.Is(err, sign.ErrUnsigned) {
		t.Errorf("signed by the old key alone: %v", err)
	}
}

func TestDecodeRejectsOtherEncodings(t *testing.T) {
	valid := initialState(t, newKey(t, origin, 1)).Encode()
	for text, want := range map[string]string{
		strings.Replace(valid, ":1,", ":2,", 1):           "of version 2",
		strings.Replace(valid, "}]", `}],"more":true`, 1): "of version 1",
		valid + "\n": "not in canonical form",
	} {
		if _, err := sign.Decode(text); !errors.Is(err, tlog.ErrMalformed) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", text, err, want)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(initialState(f, newKey(f, origin, 1)).Encode())
	f.Fuzz(func(t *testing.T, text string) {
		if s, err := sign.Decode(text); err == nil && s.Encode() != text {
			t.Errorf("%q is read, and written as %q", text, s.Encode())
		}
	})
}

func FuzzParseChange(f *testing.F) {
	k := newKey(f, origin, 1)
	c := sign.Change{Origin: origin, Cluster: "c1", Reason: sign.Founded, Keys: publicKeys(k)}
	text, err := c.Sign(k)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(text)
	f.Add(strings.Replace(text, "\n\n", "\nformer a 1\n\n", 1))
	f.Fuzz(func(t *testing.T, text string) {
		if _, _, err := sign.ParseChange(text); err == nil && !strings.HasPrefix(text, "scribe ledger keys, version 1\n") {
			t.Errorf("%q was accepted", text)
		}
	})
}
