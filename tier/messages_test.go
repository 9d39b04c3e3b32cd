package tier

import (
	"bytes"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// TestMessageCodec checks that each message round-trips and that a truncated one is rejected.
func TestMessageCodec(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		req := requestMessage{incarnation: rapid.Uint64().Draw(t, "incarnation"), number: rapid.Uint64().Draw(t, "number"),
			wait: time.Duration(rapid.Uint32Min(1).Draw(t, "wait")) * time.Millisecond}
		if got, err := parseRequest(req.encode()); err != nil || got != req {
			t.Fatalf("%+v, %v", got, err)
		}
		resp := responseMessage{incarnation: req.incarnation, number: req.number, applied: rapid.Uint64().Draw(t, "applied"),
			published: rapid.Uint64().Draw(t, "published"), problem: rapid.StringN(0, 100, nodeapi.MaxLineBytes).Draw(t, "problem")}
		if got, err := parseResponse(resp.encode()); err != nil || got != resp {
			t.Fatalf("%+v, %v", got, err)
		}
		at := time.UnixMicro(rapid.Int64Range(0, 1<<62).Draw(t, "at"))
		if size, when, err := parsePublished(encodePublished(resp.published, at)); err != nil || size != resp.published ||
			!when.Equal(at) {
			t.Fatalf("%d, %v, %v", size, when, err)
		}
		b := resp.encode()
		if _, err := parseResponse(b[:rapid.IntRange(0, len(b)-1).Draw(t, "cut")]); err == nil {
			t.Fatal("a truncated response was accepted")
		}
	})
}

func FuzzMessages(f *testing.F) {
	f.Add((&requestMessage{1, 2, time.Second}).encode())
	f.Add((&responseMessage{1, 2, 3, 4, "a problem"}).encode())
	f.Add(encodePublished(5, time.UnixMicro(6)))
	f.Fuzz(func(t *testing.T, b []byte) {
		if a, err := parseRequest(b); err == nil && !bytes.Equal(a.encode(), b) {
			t.Fatalf("%x decoded as %+v", b, a)
		}
		if a, err := parseResponse(b); err == nil && !bytes.Equal(a.encode(), b) {
			t.Fatalf("%x decoded as %+v", b, a)
		}
		if size, at, err := parsePublished(b); err == nil && !bytes.Equal(encodePublished(size, at), b) {
			t.Fatalf("%x decoded as %d at %v", b, size, at)
		}
	})
}
