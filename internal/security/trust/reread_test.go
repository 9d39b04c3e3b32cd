package trust

import (
	"crypto/rand"
	"os"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// rereadTables is the decisions that all clients share.
type rereadTables struct {
	StoredPin []struct {
		Name, Own, Stored string
		OwnAccepted       []string `json:"own_accepted"`
		StoredAccepted    []string `json:"stored_accepted"`
		Want              PinVerdict
	} `json:"stored_pin"`
	PutBack []struct {
		Name, Found, Saved string
		FoundSize          uint64 `json:"found_size"`
		SavedSize          uint64 `json:"saved_size"`
		Want               bool
	} `json:"put_back"`
	RetiredKey []struct {
		Name, Key, Pin string
		SignedPin      bool `json:"signed_pin"`
		Replaced, Want bool
	} `json:"retired_key"`
}

func TestRereadDecisions(t *testing.T) {
	var tables rereadTables
	b, err := os.ReadFile("../../../sdk/testdata/reread.json")
	if err != nil {
		t.Fatal(err)
	}
	if err := DecodeStrictly(b, &tables); err != nil {
		t.Fatal(err)
	}
	for _, row := range tables.StoredPin {
		got := JudgeStoredPin(Lineage{row.Own, row.OwnAccepted}, Lineage{row.Stored, row.StoredAccepted})
		if got != row.Want {
			t.Errorf("stored pin, %s: got %s", row.Name, got)
		}
	}
	for _, row := range tables.PutBack {
		found := tlog.Checkpoint{Origin: row.Found, Size: row.FoundSize}
		if got := IsPutBack(found, tlog.Checkpoint{Origin: row.Saved, Size: row.SavedSize}); got != row.Want {
			t.Errorf("put back, %s: got %t", row.Name, got)
		}
	}
	for _, row := range tables.RetiredKey {
		key, ownPin := newSignedPin(t, row.Key)
		_, pin := newSignedPin(t, row.Pin)
		if row.SignedPin {
			pin = ownPin
		}
		var replaced []string
		if row.Replaced {
			replaced = []string{key}
		}
		if got := IsRetired(key, pin, replaced); got != row.Want {
			t.Errorf("retired key, %s: got %t", row.Name, got)
		}
	}
}

// newSignedPin returns a new verifier key, and a checkpoint that it has signed.
func newSignedPin(t *testing.T, origin string) (string, sign.Signed) {
	key, err := sign.NewKey(origin, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	pin := sign.Signed{Checkpoint: tlog.Checkpoint{Origin: origin, Size: 1}}
	pin.Note, err = sign.Checkpoint(&pin.Checkpoint, key)
	if err != nil {
		t.Fatal(err)
	}
	return key.Verifier(), pin
}

func TestAcceptedLossInState(t *testing.T) {
	keys, verifiers, changes := rotations(t)
	pin := signedNote(t, 3, keys[2])
	accepted := State{Keys: Keys{}.WithGiven(verifiers[:1]).Follow(changes...), Pin: pin, Accepted: []string{origin}}
	got, err := Parse(accepted.Encode())
	if err != nil || !got.Keys.Equal(accepted.Keys) || !slices.Equal(got.Accepted, accepted.Accepted) {
		t.Errorf("got %+v, %v, want %+v", got, err, accepted)
	}
	forged := State{Keys: Keys{}.WithGiven(verifiers[:1]).Follow(changes[0] + acceptedLine), Pin: pin}
	got, err = Parse(forged.Encode())
	if err != nil || len(got.Keys.Changes) != 1 || got.Accepted != nil {
		t.Errorf("with a server's line in a key change: got %+v, %v", got, err)
	}
}

func TestReplacedKeyStaysRetired(t *testing.T) {
	keys, verifiers, changes := rotations(t)
	first := Given{Keys: verifiers[:1]}
	rotated := Keys{}.WithGiven(first.Keys).Follow(changes[0])
	// The key that has succeeded the first one is lost, and the operator supplies another.
	other, otherPin := newSignedPin(t, origin)
	second := first.Replace([]string{other}, rotated, signedNote(t, 1, keys[1]))
	for _, former := range verifiers[:2] {
		got := second.Replace([]string{former}, rotated.WithGiven(second.Keys), otherPin)
		if !slices.Equal(got.Keys, []string{other}) {
			t.Errorf("rereading %s: got %q, want only the new key", former, got.Keys)
		}
	}
}
