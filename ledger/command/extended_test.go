package command

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/tlog"
)

func unchanged(seq uint64) Condition { return Condition{Kind: IfUnchanged, Seqs: []uint64{seq}} }

// extendedWrite returns a write that uses every field of KindExtended.
func extendedWrite() *Write {
	return &Write{IdempotencyKey: "id", Retention: time.Hour, IsBatch: true,
		Ops:    []Op{{Op: tlog.OpPut, Key: []byte("k"), Value: []byte("v")}},
		Claims: []*Claim{{Key: "claimed", Count: 1}},
		Checks: []Check{
			{Key: []byte("a"), Condition: Condition{Kind: IfMatch, Seqs: []uint64{7}}},
			{Key: []byte("b"), End: []byte("c"), IsRange: true, Condition: unchanged(3)},
		}}
}

func TestExtendedRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w, kind := extendedWrite(), KindWrite
		if w.Claims = w.Claims[:rapid.IntRange(0, 1).Draw(t, "claims")]; len(w.Claims) > 0 {
			kind = KindReconciled
		} else {
			w.Claims = nil
		}
		if w.Checks = w.Checks[:rapid.IntRange(0, 2).Draw(t, "checks")]; len(w.Checks) == 0 {
			w.Checks = nil
		}
		w.Retention *= time.Duration(rapid.IntRange(0, 1).Draw(t, "retention"))
		if w.IsBatch = rapid.Bool().Draw(t, "batch"); w.IsBatch || w.Retention > 0 || w.Checks != nil {
			kind = KindExtended
		}
		var found Lookups
		if w.Checks != nil {
			found = Lookups{Size: 9, Newest: []Lookup{{true, true, 7}, {}}[:len(w.Checks)]}
		}
		data, err := EncodeIndexed(w, found, nil)
		if err != nil {
			t.Fatal(err)
		}
		c, err := Decode(data)
		if err != nil || c.Kind != kind || !reflect.DeepEqual(&c.Write, w) || !reflect.DeepEqual(c.Lookups, found) {
			t.Fatalf("encoded %+v as kind %d, decoded %+v, %v", w, kind, c, err)
		}
		if !IsWrite(data) || CheckForwarded(data) != nil {
			t.Fatalf("kind %d is misclassified", kind)
		}
	})
}

func TestExtendedRejects(t *testing.T) {
	for name, c := range map[string]Check{
		"empty key":         {Condition: unchanged(0)},
		"key with an end":   {Key: []byte("a"), End: []byte("b"), Condition: unchanged(0)},
		"long bound":        {IsRange: true, End: make([]byte, MaxBoundBytes+1), Condition: unchanged(0)},
		"range at version":  {IsRange: true, Condition: Condition{Kind: IfMatch, Seqs: []uint64{1}}},
		"range without seq": {IsRange: true, Condition: Condition{Kind: IfUnchanged}},
		"no condition":      {Key: []byte("a")},
	} {
		w := extendedWrite()
		w.Checks = []Check{c}
		if _, err := EncodeWrite(w); err == nil {
			t.Errorf("%s: encoded", name)
		}
		data := w.append(w.appendExtension(append([]byte{byte(KindExtended)}, make([]byte, 8)...), 0))
		if _, err := Decode(data); !errors.Is(err, ErrMalformed) && len(c.End) != 1 { // a key's end is not encoded
			t.Errorf("%s: decoded: %v", name, err)
		}
	}
	for _, flags := range []byte{0, flagBatch | 0x80} {
		data, _ := EncodeWrite(&Write{Ops: extendedWrite().Ops, IsBatch: true})
		data[HeaderBytes] = flags
		if _, err := Decode(data); !errors.Is(err, ErrMalformed) {
			t.Errorf("flags %#x: %v", flags, err)
		}
	}
}

func TestDescribeExtended(t *testing.T) {
	w := extendedWrite()
	w.Claims = nil
	data, _ := EncodeWrite(w)
	const want = `batch: put "k" of 1 bytes, check that "a" is at version [7], check that the range from "b" to "c" ` +
		`is unchanged from seq 3 on, idempotency key "id", retained for 1h0m0s`
	if info, err := Describe(data); err != nil || info.Kind != "write" || info.Summary != want {
		t.Errorf("%+v, %v", info, err)
	}
}
