package audit

import (
	"bytes"
	"errors"
	"testing"
)

// FuzzState checks that a decoded state round-trips and is consistent.
func FuzzState(f *testing.F) {
	l := newLedger(f)
	l.Fill(300)
	l.publish()
	_, s := l.audit(nil, Options{})
	f.Add(s.Encode())
	f.Add(bytes.Replace(s.Encode(), []byte(`"format": 2`), []byte(`"format": 3`), 1))
	f.Add([]byte("{}"))
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := DecodeState(b)
		if err != nil {
			if !errors.Is(err, ErrState) {
				t.Errorf("another error: %v", err)
			}
			return
		}
		again, err := DecodeState(s.Encode())
		if err != nil || !bytes.Equal(again.Encode(), s.Encode()) {
			t.Errorf("%s is read as %s, %v", b, s.Encode(), err)
		}
		if s.Audited() > s.Checkpoint.Size {
			t.Errorf("%d of %d entries are audited", s.Audited(), s.Checkpoint.Size)
		}
	})
}
