package subject

import (
	"bytes"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"testing"
)

func TestHMACMatchesStandardLibrary(t *testing.T) {
	for size := range 400 {
		key, message := newSecret(), make([]byte, size)
		rand.Read(message)
		standard := hmac.New(sha256.New, key[:])
		standard.Write(message)
		if got := key.mac(message); !bytes.Equal(got[:], standard.Sum(nil)) {
			t.Fatalf("HMAC differs for the key %x and the message %x", key, message)
		}
		first, second := key.expand(message)
		if !bytes.Equal(append(first[:], second[:]...), must(hkdf.Expand(sha256.New, key[:], string(message), 64))) {
			t.Fatalf("HKDF differs for the key %x and the info %x", key, message)
		}
	}
}
