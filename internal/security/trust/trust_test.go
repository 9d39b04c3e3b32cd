package trust

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

const origin = "ledger.test"

// rotations returns three keys and the changes between them. The first key expires at time 100, and
// the second change moves that to 50.
func rotations(t testing.TB) (keys []*sign.Key, verifiers, changes []string) {
	for seed := range byte(3) {
		k, err := sign.NewKey(origin, rand.NewChaCha8([32]byte{seed}))
		testkit.NoError(t, err)
		keys, verifiers = append(keys, k), append(verifiers, k.Verifier())
	}
	for i, list := range [][]sign.Public{
		{{Verifier: verifiers[1]}, {Verifier: verifiers[0], Until: 100}},
		{{Verifier: verifiers[2]}, {Verifier: verifiers[1], Until: 50}, {Verifier: verifiers[0], Until: 50}},
	} {
		c := sign.Change{Origin: origin, After: uint64(i + 1), Cluster: "c", Reason: sign.Replaced, Keys: list}
		text, err := c.Sign(keys[i], keys[i+1])
		testkit.NoError(t, err)
		changes = append(changes, text)
	}
	return keys, verifiers, changes
}

func signedNote(t testing.TB, size uint64, key *sign.Key) sign.Signed {
	c := tlog.Checkpoint{Origin: origin, Size: size}
	note, err := sign.Checkpoint(&c, key)
	testkit.NoError(t, err)
	return sign.Signed{Checkpoint: c, Note: note}
}

func TestKeysOnlyNarrow(t *testing.T) {
	_, v, changes := rotations(t)
	all := Keys{}.WithGiven(v[:1]).Follow(changes...)
	for name, tc := range map[string]struct {
		keys Keys
		at   int64
		want []string
	}{
		"during the overlap":           {all, 49, []string{v[2], v[1], v[0]}},
		"an expiry moved earlier":      {all, 50, v[2:]},
		"an earlier change, replayed":  {all.Follow(changes[0]), 50, v[2:]},
		"retired keys, given again":    {all.WithGiven(v[:2]), 50, v[2:]},
		"only the newest key is given": {all.WithGiven(v[2:]), 1, v[2:]},
		"and then the oldest":          {all.WithGiven(v[2:]).WithGiven(v[:1]), 50, v[2:]},
		"a predecessor is not added":   {Keys{}.WithGiven(v[1:2]).Follow(changes...), 1, []string{v[2], v[1]}},
		"a predecessor is known":       {Keys{}.WithGiven(v[1:2]).Follow(changes...).WithGiven(v[:1]), 50, v[2:]},
		"no keys":                      {Keys{}.Follow(changes...), 1, nil},
	} {
		if got := tc.keys.Valid(time.UnixMicro(tc.at)); !slices.Equal(got, tc.want) {
			t.Errorf("%s: %v, want %v", name, got, tc.want)
		}
	}
}

func formatOne(t testing.TB, note, key, given string) []byte {
	b, err := json.Marshal(map[string]any{"format": 1, "keys": []string{key}, "given_keys": []string{given}, "checkpoint": note,
		"source": "s", "frontier": "AAAA"})
	testkit.NoError(t, err)
	return b
}

func TestEarlierFormatsLoad(t *testing.T) {
	keys, v, _ := rotations(t)
	pin := signedNote(t, 7, keys[1])
	if s, err := Parse([]byte(pin.Note)); err != nil || s.Pin != pin || len(s.Keys.Current) > 0 {
		t.Errorf("a bare checkpoint: %+v, %v", s, err)
	}
	s, err := Parse(formatOne(t, pin.Note, v[1], v[0]))
	if err != nil || s.Pin != pin || !slices.Equal(s.Keys.WithGiven(v[:1]).Permanent(), v[1:2]) || !bytes.Contains(s.Audit, []byte(`"AAAA"`)) {
		t.Errorf("an audit state: %+v, %v", s, err)
	}
}

func TestInvalidStates(t *testing.T) {
	keys, v, changes := rotations(t)
	good := string(State{Keys: Keys{}.WithGiven(v[:1]).Follow(changes...), Pin: signedNote(t, 7, keys[2])}.Encode())
	for _, text := range []string{"", "{}", good[:len(good)/2], good + "{}", strings.Replace(good, `"format": 2`, `"format": 3`, 1),
		strings.Replace(good, `"until"`, `"expires"`, 1), strings.Replace(good, `"until": "`, `"until": "x`, 1),
		strings.Replace(good, `"key": "`, `"key": "x`, 1), strings.Replace(good, "after 1", "after 9", 1)} {
		if _, err := Parse([]byte(text)); !errors.Is(err, ErrInvalid) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestOversizedStatesAreRejected(t *testing.T) {
	keys, _, changes := rotations(t)
	state := State{Pin: signedNote(t, 7, keys[0])}
	padded := append(state.Encode(), bytes.Repeat([]byte(" "), MaxBytes)...)
	state.Keys.Changes = slices.Repeat(changes[:1], MaxChanges+1)
	for want, text := range map[string][]byte{"more than": padded, "key changes, want at most": state.Encode()} {
		if _, err := Parse(text); !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestDecodeStrictlyRejectsASecondValue(t *testing.T) {
	if err := DecodeStrictly([]byte("{} {}"), new(struct{})); err == nil || !strings.Contains(err.Error(), "trailing data") {
		t.Errorf("got %v", err)
	}
}

func TestInvalidKeyFiles(t *testing.T) {
	keys, v, _ := rotations(t)
	name := filepath.Join(t.TempDir(), "keys")
	for _, text := range []string{"", v[0] + "\n" + keys[0].Secret(), strings.Repeat(v[0]+"\n", sign.MaxKeys+1)} {
		testkit.NoError(t, os.WriteFile(name, []byte(text), 0o600))
		_, err := ReadKeyFile(name)
		if err == nil || !strings.Contains(err.Error(), "must contain 1 to") || strings.Contains(err.Error(), keys[0].Secret()) {
			t.Errorf("a file of %d bytes: got %v", len(text), err)
		}
	}
	if _, err := ReadKeyFile(os.DevNull); err == nil || !strings.Contains(err.Error(), "cannot be reread") {
		t.Errorf("a device: got %v", err)
	}
}

func FuzzParse(f *testing.F) {
	keys, v, changes := rotations(f)
	pin := signedNote(f, 7, keys[2])
	f.Add(State{Keys: Keys{}.WithGiven(v[:1]).Follow(changes...), Pin: pin}.Encode())
	f.Add([]byte(pin.Note))
	f.Add(formatOne(f, pin.Note, v[2], v[0]))
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := Parse(b)
		if err != nil {
			return
		}
		if again, err := Parse(s.Encode()); err != nil || again.Pin != s.Pin || !again.Keys.Equal(s.Keys) {
			t.Errorf("%s is read back as %+v, %v", s.Encode(), again, err)
		}
	})
}

func TestLockWaitsForItsContext(t *testing.T) {
	name := filepath.Join(t.TempDir(), "state")
	held, err := Lock(t.Context(), name)
	testkit.NoError(t, err)
	defer held.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Lock(ctx, name); !errors.Is(err, context.Canceled) || !strings.Contains(fmt.Sprint(err), name) {
		t.Error(err)
	}
}
