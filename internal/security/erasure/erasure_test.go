package erasure

import (
	"encoding/base64"
	"errors"
	"reflect"
	"strings"
	"testing"
)

func TestEnvelope(t *testing.T) {
	want := Envelope{Key: KeyID{SubjectID{1}, 2, [6]byte{3}}, Nonce: [16]byte{4}, Tag: [16]byte{5}, Commitment: [32]byte{31: 0xff},
		ContentType: strings.Repeat("a;", MaxContentTypeBytes/2)}
	text := want.Encode()
	if got, ok := ParseEnvelope(text); !ok || got != want || len(text) != 255 {
		t.Fatalf("%d bytes parse as %+v, %v", len(text), got, ok)
	}
	at := len(EnvelopePrefix)
	for name, bad := range map[string]string{
		"short":           text[:headerChars-1],
		"no separator":    text[:headerChars-1] + ",",
		"newline":         text[:at] + "\r\n\r\n" + text[at+4:],
		"standard base64": strings.Replace(text, "_", "/", 1),
		"generation 0":    (&Envelope{}).Encode(),
	} {
		if _, ok := ParseEnvelope(bad); ok || !IsEnvelope(bad) {
			t.Errorf("%s: parsed %q", name, bad)
		}
	}
}

func TestCommitmentSeparatesNameAndValue(t *testing.T) {
	salt := &Salt{1}
	e := Envelope{Commitment: Commit(salt, "ab", []byte("c"))}
	if !e.Matches(salt, "ab", []byte("c")) || e.Matches(salt, "a", []byte("bc")) || e.Matches(&Salt{2}, "ab", []byte("c")) {
		t.Error("the commitment does not bind exactly its salt, name and value")
	}
}

func TestCheckName(t *testing.T) {
	for name, isValid := range map[string]bool{"customer 42": true, "Zoë": true, strings.Repeat("x", 255): true,
		"": false, " a": false, "a ": false, "a\r": false, "a\u0085": false, "\xff": false, strings.Repeat("x", 256): false} {
		if err := CheckName(name); (err == nil) != isValid {
			t.Errorf("%q: %v", name, err)
		}
	}
}

func TestStatusHasOneEncoding(t *testing.T) {
	want := Status{Erased: 2, Destroyed: 1, Hold: true}
	if got, err := ParseStatus(want.Encode()); err != nil || got != want {
		t.Fatalf("got %+v, %v", got, err)
	}
	for _, bad := range []string{`{"erased_through":1}`, `{"erased_through":1,"destroyed_through":2,"hold":false}`,
		`{"erased_through":1, "destroyed_through":1,"hold":false}`, ""} {
		if _, err := ParseStatus([]byte(bad)); err == nil {
			t.Errorf("parsed %s", bad)
		}
	}
}

func TestStateTracksPendingErasures(t *testing.T) {
	s := new(State)
	apply := func(c Change) error {
		c.Revision = s.Revision
		next, err := s.Apply(&c)
		if err != nil {
			return err
		}
		s = next
		return nil
	}
	apply(Change{Store: StoreID{9}})
	for i := range MaxPending - 1 {
		s.Pending = append(s.Pending, SubjectID{byte(i), byte(i >> 8)})
	}
	if err := apply(Change{Subject: SubjectID{15: 2}, Status: Status{Erased: 1}}); err != nil || len(s.Encode()) > 1<<20 {
		t.Fatalf("the last erasure that fits: %v, with a setting of %d bytes", err, len(s.Encode()))
	}
	if err := apply(Change{Subject: SubjectID{15: 1}, Status: Status{Erased: 1}}); !errors.Is(err, ErrTooManyPending) {
		t.Errorf("one more erasure: %v", err)
	}
	if err := apply(Change{Status: Status{Erased: 1, Destroyed: 1}}); err != nil || len(s.Pending) != MaxPending-1 {
		t.Errorf("a completion leaves %d pending, %v", len(s.Pending), err)
	}
	if _, err := s.Apply(&Change{Revision: s.Revision - 1}); !errors.Is(err, ErrStale) {
		t.Errorf("an old revision: %v", err)
	}
	if got, err := DecodeState(s.Encode()); err != nil || !reflect.DeepEqual(got, s) || got.Store != (StoreID{9}) {
		t.Errorf("the state does not survive its encoding: %v", err)
	}
}

func TestMalformedStateIsRejected(t *testing.T) {
	valid := (&State{Revision: 1, Pending: []SubjectID{{1}}}).Encode()
	for name, setting := range map[string]string{
		"not base64":       "!" + valid[1:],
		"unknown version":  "/" + valid[1:],
		"truncated id":     valid[:len(valid)-4],
		"revision 0":       base64.StdEncoding.EncodeToString(append([]byte{stateVersion}, make([]byte, len(StoreID{})+8)...)),
		"too many pending": (&State{Revision: 1, Pending: make([]SubjectID, MaxPending+1)}).Encode(),
	} {
		if _, err := DecodeState(setting); err == nil || !strings.Contains(err.Error(), "is malformed") {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestParseSubjectID(t *testing.T) {
	want := SubjectID{0xab, 15: 1}
	text := want.String()
	if got, err := ParseSubjectID(text); err != nil || got != want {
		t.Errorf("got %s, %v", got, err)
	}
	for _, bad := range []string{"", text[2:], text + "00", text + "0", "g" + text[1:]} {
		if _, err := ParseSubjectID(bad); err == nil {
			t.Errorf("parsed %q", bad)
		}
	}
}
