package subject

import (
	"context"
	"errors"
	"strings"
	"testing"
)

func TestRestoreRejectsInvalidKeyring(t *testing.T) {
	l := newMemLedger()
	m, other := newMember(t, l, newMemStore()), newMember(t, newMemLedger(), newMemStore())
	m.write("alice", "1")
	other.write("alice", "1")
	own, r := backUp(t, m)[0], m.ring.Load()

	// These contents are authentic, so only their structure is wrong.
	sealed := func(size int) []byte {
		b := make([]byte, len(r.store)+size)
		copy(b, r.store[:])
		return m.master().keys[0].wrapper().Seal([]byte{objectVersion}, nil, b, []byte(own.Name))
	}
	for name, c := range map[string]struct {
		content []byte
		want    string
	}{
		"empty":           {nil, "unknown format"},
		"newer format":    {append([]byte{objectVersion + 1}, own.Content[1:]...), "unknown format"},
		"extra byte":      {sealed(2*len(secret{}) + 1), "is malformed"},
		"another version": {sealed(3 * len(secret{})), "is malformed"},
		"another store":   {backUp(t, other)[0].Content, ErrInvalidBackup.Error()},
	} {
		empty := newMember(t, l.clone(), newMemStore())
		_, err := empty.Restore(t.Context(), Object{Name: own.Name, Content: c.content})
		if !errors.Is(err, ErrInvalidBackup) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", name, err)
		}
		if stored := empty.objectNames(); len(stored) > 0 {
			t.Errorf("%s: the store has %q", name, stored)
		}
	}
}

// A wrong master key must not let a cluster replace the keyring of a store that it does not own.
func TestUnownedStoreWithoutKeyringIsNotReplaced(t *testing.T) {
	l, objects := newMemLedger(), newMemStore()
	newMember(t, l, objects).commit("alice")
	m := newMember(t, l, objects, 2)
	m.store.checkWrite = func(context.Context) error { return errWrongMaster }

	_, err := m.RecordLoss(t.Context(), LossOptions{MayReplaceStore: true})
	if !errors.As(err, new(*StoreError)) || !strings.Contains(err.Error(), "--discard-former") || l.Erasure().Losses > 0 {
		t.Errorf("got %v, and %d losses", err, l.Erasure().Losses)
	}
}
