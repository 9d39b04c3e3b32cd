package subject

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

func TestGenerationOfAWrite(t *testing.T) {
	for _, c := range []struct {
		name      string
		stored    []uint32 // the generations of the subject's keys in the store
		erased    uint32   // according to the ledger
		destroyed uint32   // according to the store's tombstones
		lost      uint32   // with a former key store
		want      uint32
	}{
		{name: "a new subject starts at the first generation", want: 1},
		{name: "a subject keeps its generation", stored: []uint32{1}, want: 1},
		{name: "an erased key is not used while it awaits its destruction",
			stored: []uint32{1}, erased: 1, want: 2},
		{name: "a destroyed generation is not reused by a ledger that was restored from before",
			destroyed: 2, want: 3},
		{name: "the store's newest key is used, even if the ledger knows of no erasure",
			stored: []uint32{1, 3}, want: 3},
		{name: "a new key store continues after the lost generations", lost: 4, want: 5},
	} {
		v := inventory{destroyed: c.destroyed}
		for _, generation := range c.stored {
			v.keys = append(v.keys, erasure.KeyID{Generation: generation})
		}
		got := v.liveGeneration(erasure.Status{Erased: c.erased}, &erasure.State{LostThrough: c.lost})
		if got != c.want {
			t.Errorf("%s: got generation %d, want %d", c.name, got, c.want)
		}
	}
}
