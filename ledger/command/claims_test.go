package command

import (
	"reflect"
	"testing"

	"github.com/scribe-ledger/scribe/tlog"
)

func TestClaims(t *testing.T) {
	put := Op{Op: tlog.OpPut, Key: []byte("k"), Value: []byte("v")}
	w := &Write{Ops: []Op{put, put, put}, Principal: "admin", IdempotencyKey: "own",
		Claims: []*Claim{{Key: OwnedKey("bob", "1"), Count: 2}, {Key: "2", FirstSeq: 2, Count: 1}}}
	data, err := EncodeWrite(w)
	if err != nil {
		t.Fatal(err)
	}
	c, err := Decode(data)
	if err != nil || !reflect.DeepEqual(c.Write.Claims, w.Claims) || !IsWrite(data) || CheckForwarded(data) != nil {
		t.Fatalf("%+v, %v", c, err)
	}
	for n := range data {
		if _, err := Decode(data[:n]); err == nil {
			t.Errorf("the first %d bytes decode", n)
		}
	}
	for name, claims := range map[string][]*Claim{
		"no key":           {{Count: 1}},
		"the write's key":  {{Key: "own", Count: 1}},
		"a key twice":      {{Key: "1", Count: 1}, {Key: "1", FirstSeq: 1, Count: 1}},
		"overlapping":      {{Key: "1", Count: 2}, {Key: "2", FirstSeq: 1, Count: 1}},
		"no ops":           {{Key: "1"}},
		"past the last op": {{Key: "1", FirstSeq: 2, Count: 2}},
	} {
		w.Claims = claims
		unchecked := w.append(appendClaims(data[:HeaderBytes:HeaderBytes], claims))
		if _, err := EncodeWrite(w); err == nil {
			t.Errorf("%s: encoded", name)
		}
		if _, err := Decode(unchecked); err == nil {
			t.Errorf("%s: decoded", name)
		}
	}
}
