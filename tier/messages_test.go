package tier

import (
	"bytes"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// TestMessageCodec: each message decodes to what was encoded, and a cut one does not decode.
func TestMessageCodec(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		ask := requestMessage{life: rapid.Uint64().Draw(t, "life"), number: rapid.Uint64().Draw(t, "number"),
			wait: time.Duration(rapid.Uint32Min(1).Draw(t, "wait")) * time.Millisecond}
		if got, err := parseRequest(ask.encode()); err != nil || got != ask {
			t.Fatalf("%+v, %v", got, err)
		}
		answer := answerMessage{life: ask.life, number: ask.number, applied: rapid.Uint64().Draw(t, "applied"),
			published: rapid.Uint64().Draw(t, "published"), problem: rapid.StringN(0, 100, nodeapi.MaxLineBytes).Draw(t, "problem")}
		if got, err := parseAnswer(answer.encode()); err != nil || got != answer {
			t.Fatalf("%+v, %v", got, err)
		}
		at := time.UnixMicro(rapid.Int64Range(0, 1<<62).Draw(t, "at"))
		if size, when, err := parsePublished(encodePublished(answer.published, at)); err != nil || size != answer.published ||
			!when.Equal(at) {
			t.Fatalf("%d, %v, %v", size, when, err)
		}
		b := answer.encode()
		if _, err := parseAnswer(b[:rapid.IntRange(0, len(b)-1).Draw(t, "cut")]); err == nil {
			t.Fatal("a cut answer is taken")
		}
	})
}

func FuzzMessages(f *testing.F) {
	f.Add((&requestMessage{1, 2, time.Second}).encode())
	f.Add((&answerMessage{1, 2, 3, 4, "a problem"}).encode())
	f.Add(encodePublished(5, time.UnixMicro(6)))
	f.Fuzz(func(t *testing.T, b []byte) {
		if a, err := parseRequest(b); err == nil && !bytes.Equal(a.encode(), b) {
			t.Fatalf("%x is taken for %+v", b, a)
		}
		if a, err := parseAnswer(b); err == nil && !bytes.Equal(a.encode(), b) {
			t.Fatalf("%x is taken for %+v", b, a)
		}
		if size, at, err := parsePublished(b); err == nil && !bytes.Equal(encodePublished(size, at), b) {
			t.Fatalf("%x is taken for %d at %v", b, size, at)
		}
	})
}
