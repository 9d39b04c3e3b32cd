package sign

import (
	"crypto/rand"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/tlog"
)

func FuzzOpenTime(f *testing.F) {
	key, _ := NewKey("example.com/ledger", rand.Reader)
	other, _ := NewKey(key.Origin(), rand.Reader)
	want := Time{tlog.Checkpoint{Origin: key.Origin(), Size: 7, Root: [32]byte{1}}, time.UnixMicro(1_800_000_000_000_001).UTC()}
	note, _ := want.Sign(key)
	if got, err := OpenTime(note, key.Verifier()); got != want {
		f.Fatalf("%v, %v", got, err)
	}
	if _, err := Open(note, key.Verifier()); err == nil {
		f.Fatal("a signed time passes for a checkpoint")
	}
	later := Time{want.Checkpoint, want.At.Add(time.Hour)}
	forged, _ := later.Sign(other)
	checkpoint, _ := Checkpoint(&want.Checkpoint, key)
	for _, seed := range []string{note, forged, checkpoint, later.noteText(), later.noteText() + note[len(want.noteText()):], later.noteText() + "\n" + note} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if got, err := OpenTime(text, key.Verifier()); err == nil && got != want {
			t.Fatalf("%v was never signed", got)
		}
	})
}
