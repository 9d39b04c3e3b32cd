package httpapi

import (
	"encoding/hex"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// TestEscapeByWord puts every byte at every position of a word, among several kinds of neighbor.
func TestEscapeByWord(t *testing.T) {
	for _, filler := range []string{" ", "#", "]", "\x7f", "\x80", "\xa2", "\xff"} {
		for b := range 256 {
			for at := range 20 {
				before, one, after := strings.Repeat(filler, at), string([]byte{byte(b)}), strings.Repeat(filler, 19-at)
				want := before + string(appendEscaped(nil, one)) + after
				if got := appendEscaped(nil, []byte(before+one+after)); string(got) != want {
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
		if got, want := string(appendTime(nil, micros)), time.UnixMicro(micros).UTC().Format("2006-01-02T15:04:05.000000Z"); got != want {
			t.Fatalf("time %d: got %s, want %s", micros, got, want)
		}
		var h merkle.Hash
		for i := range h {
			h[i] = byte(r.Uint32())
		}
		if got, want := string(appendHash(nil, h)), `"`+hex.EncodeToString(h[:])+`"`; got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
	}
}

func BenchmarkEncodeEntry(b *testing.B) {
	e := &ledger.Entry{Value: []byte(strings.Repeat("value", 50))}
	e.Record = tlog.Record{Op: tlog.OpPut, Seq: 1234567, Time: 1.7e15, Key: []byte("orders/0123456789abcdef"), ValueSize: 250}
	var buf []byte
	for b.Loop() {
		buf = appendEntryTail(appendBytesField(appendEntryHead(buf[:0], e), "value", e.Value), e, e.ContentType)
	}
}
