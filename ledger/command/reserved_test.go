package command

import (
	"errors"
	"math"
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

func TestReservedRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := Reserved{Prefix: string(rapid.SliceOfN(rapid.Byte(), 1, access.MaxPrefixBytes).Draw(t, "prefix")),
			Basis: rapid.Uint64().Draw(t, "basis")}
		w := drawCommand(t)
		w.IdempotencyKey, w.RequestHash = "", merkle.Hash{}
		for i := range w.Ops {
			w.Ops[i].Key, w.Ops[i].Conditions = append([]byte(r.Prefix), w.Ops[i].Key...), nil
		}
		data, err := EncodeReserved(w, r, nil)
		if err != nil {
			t.Fatal(err)
		}
		at := rapid.Int64Range(0, math.MaxInt64).Draw(t, "time")
		StampTime(data, at)
		c, err := Decode(data)
		if err != nil || c.Kind != KindReserved || c.Time != at || c.Reserved != r || !reflect.DeepEqual(normalize(c.Write), normalize(*w)) {
			t.Fatalf("encoded %+v of %+v, decoded %+v, %v", *w, r, c, err)
		}
		if cut := rapid.IntRange(0, len(data)-1).Draw(t, "cut"); !malformed(data[:cut]) || !malformed(append(data, 0)) {
			t.Fatalf("%d of %d bytes decode, or one too many", cut, len(data))
		}
		if keys, err := Keys(data); err != nil || len(keys) != len(w.Ops) || !IsReserved(data) || IsWrite(data) || CheckForwarded(data) != nil {
			t.Fatalf("not recognized as a reserved write: %q, %v", keys, err)
		}
	})
}

func malformed(data []byte) bool {
	_, err := Decode(data)
	return errors.Is(err, ErrMalformed)
}

// TestReservedRejects checks that both the encoder and the decoder restrict a reserved write to its
// prefix.
func TestReservedRejects(t *testing.T) {
	put := func(key string) []Op { return []Op{{Op: tlog.OpPut, Key: []byte(key)}} }
	conditional := put("p/k")
	conditional[0].Conditions = []Condition{{Kind: IfNoneMatch, Any: true}}
	for name, c := range map[string]struct {
		prefix string
		w      Write
		good   bool
	}{
		"good":                       {"p/", Write{Ops: put("p/k")}, true},
		"beside":                     {"p/", Write{Ops: put("q/k")}, false},
		"one key outside the prefix": {"p/", Write{Ops: append(put("p/k"), put("p")...)}, false},
		"no prefix":                  {"", Write{Ops: put("p/k")}, false},
		"long prefix":                {strings.Repeat("p", access.MaxPrefixBytes+1), Write{Ops: put(strings.Repeat("p", access.MaxPrefixBytes+2))}, false},
		"idempotency key":            {"p/", Write{Ops: put("p/k"), IdempotencyKey: "i"}, false},
		"condition":                  {"p/", Write{Ops: conditional}, false},
		"nothing":                    {"p/", Write{}, false},
	} {
		if _, err := EncodeReserved(&c.w, Reserved{Prefix: c.prefix}, nil); (err == nil) != c.good {
			t.Errorf("%s: encoded with %v", name, err)
		}
		// Encode it without validation.
		data := append(make([]byte, HeaderBytes), byte(len(c.prefix)>>8), byte(len(c.prefix)))
		data[0] = byte(KindReserved)
		data = c.w.append(append(append(data, c.prefix...), make([]byte, 8)...))
		if malformed(data) == c.good {
			t.Errorf("%s: wrong decoding result", name)
		}
	}
}

func TestDescribeReserved(t *testing.T) {
	data, err := EncodeReserved(&Write{Ops: []Op{{Op: tlog.OpDelete, Key: []byte("p/keys/bob")}}}, Reserved{Prefix: "p/", Basis: 12}, nil)
	if err != nil {
		t.Fatal(err)
	}
	const want = `delete "p/keys/bob", validated against the access keys as of size 12`
	if info, err := Describe(data); err != nil || info.Kind != "reserved" || info.Summary != want || len(info.Ops) != 1 {
		t.Errorf("described as %+v, %v", info, err)
	}
}
