package subject

import (
	"context"
	"encoding/binary"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/vfs"
)

// A wideHistory is one segment whose entries use that many keys in turn, and then some again.
type wideHistory uint32

func (wideHistory) NextSeq() uint64                    { return 1 }
func (wideHistory) RootAt(uint64) (merkle.Hash, error) { return merkle.Hash{}, nil }

func (h wideHistory) ScanSubjectKeys(_ context.Context, _ uint64, visit func(erasure.KeyID) error) (uint64, error) {
	for i := range uint32(h) + 1000 {
		var id erasure.KeyID
		binary.LittleEndian.PutUint32(id.Subject[:], i%uint32(h))
		if err := visit(id); err != nil {
			return 0, err
		}
	}
	return 1, nil
}

func TestKeyIndexMergesMoreKeysThanFitInMemory(t *testing.T) {
	const want = maxUnsavedKeys + 100
	x := keyIndex{now: time.Now, IndexOptions: IndexOptions{wideHistory(want), vfs.NewMem(), "cache"}}
	testkit.NoError(t, x.update(t.Context()))
	count, last := 0, erasure.KeyID{}
	for id, err := range x.keys() {
		if err != nil || count > 0 && id.Compare(last) <= 0 {
			t.Fatalf("%v follows %v: %v", id, last, err)
		}
		count, last = count+1, id
	}
	if count != want {
		t.Errorf("the index has %d keys, want %d", count, want)
	}
}
