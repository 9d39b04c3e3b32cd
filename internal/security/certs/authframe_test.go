package certs

import (
	"bytes"
	"strings"
	"testing"
)

// FuzzAuthFrame checks that frames round-trip, that no extra byte is read, and that invalid frames
// are rejected.
func FuzzAuthFrame(f *testing.F) {
	for _, c := range []authFrame{{}, {proofs: make([]proof, maxSecrets)}, {reason: "no"}, {make([]proof, 1), strings.Repeat("x", maxReason+9)}} {
		var b bytes.Buffer
		if err := c.writeTo(&b); err != nil {
			f.Fatal(err)
		}
		f.Add(b.Bytes())
	}
	f.Add([]byte{maxSecrets + 1, 0, 0, 0})
	f.Add([]byte{0, 0, 0, 3, 'a', '\n', 'b'})
	f.Fuzz(func(t *testing.T, b []byte) {
		r := bytes.NewReader(b)
		c, err := readAuthFrame(r)
		if err != nil {
			return
		}
		if len(c.proofs) > maxSecrets || len(c.reason) > 3*maxReason || strings.ContainsAny(c.reason, "\r\n") {
			t.Fatalf("read %+v", c)
		}
		var again bytes.Buffer
		if err := c.writeTo(&again); err != nil {
			t.Fatal(err)
		}
		read := b[:len(b)-r.Len()]
		if sanitizeLine(string(read[authFrameHeader+len(c.proofs)*32:])) == string(read[authFrameHeader+len(c.proofs)*32:]) && !bytes.Equal(again.Bytes(), read) {
			t.Fatalf("%x was read, and is written as %x", read, again.Bytes())
		}
	})
}
