package signer

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// drawMessage generates a message with only the fields of its kind set.
func drawMessage(t *rapid.T) message {
	m := message{kind: rapid.ByteRange(KindAsk, KindDemand).Draw(t, "kind"), size: rapid.Uint64().Draw(t, "size")}
	root := merkle.LeafHash(rapid.SliceOf(rapid.Byte()).Draw(t, "root"))
	switch m.kind {
	case KindAsk:
		m.term = rapid.Uint64().Draw(t, "term")
	case KindRoot:
		m.term, m.root, m.flags = rapid.Uint64().Draw(t, "term"), root, flags(rapid.ByteRange(0, byte(allFlags)).Draw(t, "flags"))
	case KindOrder:
		m.term, m.root = rapid.Uint64().Draw(t, "term"), root
	case KindNote:
		m.root, m.note = root, rapid.String().Draw(t, "note")
	}
	return m
}

// TestMessageCodec checks that messages round-trip and that truncation outside the note is
// rejected.
func TestMessageCodec(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := drawMessage(t)
		b := m.encode()
		if got, err := parseMessage(b); err != nil || got != m {
			t.Fatalf("%+v, %v, want %+v", got, err, m)
		}
		cut := len(b) - len(m.note)
		if _, err := parseMessage(b[:rapid.IntRange(0, cut-1).Draw(t, "cut")]); err == nil {
			t.Fatal("truncated message was accepted")
		}
	})
}

func FuzzMessages(f *testing.F) {
	f.Add((&message{kind: KindAsk, term: 1, size: 2}).encode())
	f.Add((&message{kind: KindRoot, term: 1, size: 2, flags: hasKey}).encode())
	f.Add((&message{kind: KindNote, size: 2, note: "a note"}).encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := parseMessage(b)
		if err == nil && (!bytes.Equal(m.encode(), b) || len(m.note) > tlog.MaxIssuedCheckpointBytes) {
			t.Fatalf("%x parsed as %+v", b, m)
		}
	})
}
