package subject

import (
	"fmt"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

func TestSweepRecordsSeveralBatchesOfExpiries(t *testing.T) {
	l, objects := newMemLedger(), objstore.NewMem(objstore.MemOptions{})
	original := newMember(t, l, objects)
	var ids []erasure.SubjectID
	for i := range sweptExpiryBatch + 2 {
		ids = append(ids, original.write(fmt.Sprint("user-", i), "v").envelope.Key.Subject)
	}
	backup := l.clone()
	backup.statuses[ids[0]] = erasure.Status{Hold: true}
	backup.state = &erasure.State{Store: l.state.Store, Revision: 2}
	for _, id := range ids {
		if _, err := original.Replay(t.Context(), id, erasure.Status{}.ExpiredThrough(0)); err != nil {
			t.Fatal(err)
		}
	}

	result, err := newMember(t, backup, objects).Sweep(t.Context())
	if want := (SweepResult{Recorded: len(ids) - 1, Held: 1}); result != want || err != nil {
		t.Fatalf("got %+v, %v, want %+v", result, err, want)
	}
	for _, id := range ids[1:] {
		if backup.statuses[id] != l.statuses[id] {
			t.Fatalf("got %+v, want %+v", backup.statuses[id], l.statuses[id])
		}
	}
}
