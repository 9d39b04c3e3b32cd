package subject

import (
	"encoding/binary"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

func TestReaderHoldsABoundedNumberOfKeys(t *testing.T) {
	r := &Reader{own: map[erasure.KeyID]*Key{}}
	for i := range maxOwnKeys + 1 {
		key := new(Key)
		binary.BigEndian.PutUint32(key.ID.Subject[:], uint32(i))
		r.hold(key, nil)
		if r.own[key.ID] != key || len(r.own) != i%maxOwnKeys+1 {
			t.Fatalf("after key %d, the reader holds %d keys", i, len(r.own))
		}
	}
}
