package jsonenc

import (
	"encoding/hex"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
)

// TestEscapeByWord puts every byte at every position of a word, among several kinds of neighbor.
func TestEscapeByWord(t *testing.T) {
	for _, filler := range []string{" ", "#", "]", "\x7f", "\x80", "\xa2", "\xff"} {
		for b := range 256 {
			for at := range 20 {
				before, one, after := strings.Repeat(filler, at), string([]byte{byte(b)}), strings.Repeat(filler, 19-at)
				want := before + string(AppendEscaped(nil, one)) + after
				if got := AppendEscaped(nil, []byte(before+one+after)); string(got) != want {
					t.Fatalf("got %q, want %q", got, want)
				}
			}
		}
	}
}

func TestScalarsMatchStandardLibrary(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		micros := int64(r.Uint64()) >> r.IntN(64)
		if got, want := string(AppendTime(nil, micros)), time.UnixMicro(micros).UTC().Format("2006-01-02T15:04:05.000000Z"); got != want {
			t.Fatalf("time %d: got %s, want %s", micros, got, want)
		}
		var h merkle.Hash
		for i := range h {
			h[i] = byte(r.Uint32())
		}
		if got, want := string(AppendHash(nil, h)), `"`+hex.EncodeToString(h[:])+`"`; got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
	}
}
