package sign

import (
	"crypto/fips140"
	"errors"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/tlog"
)

var testCheckpoint = tlog.Checkpoint{Origin: "ledger", Size: 1}

// keyAndCheckpoint returns a key that depends only on seed, and testCheckpoint signed by it.
func keyAndCheckpoint(t *testing.T, seed byte) (*Key, string) {
	key, err := NewKey(testCheckpoint.Origin, rand.NewChaCha8([32]byte{seed}))
	if err != nil {
		t.Fatal(err)
	}
	signed, err := Checkpoint(&testCheckpoint, key)
	if err != nil {
		t.Fatal(err)
	}
	return key, signed
}

func (kc *KeyCache) hasTable(key *Key) bool {
	v, ok := kc.parsed[key.Verifier()].(*fastVerifier)
	return ok && v.table.Load() != nil
}

func TestKeyCacheBuildsTableAfterSeveralUses(t *testing.T) {
	key, checkpoint := keyAndCheckpoint(t, 0)
	answer, _ := Answer(nil, key)
	signedTime, _ := Time{Checkpoint: testCheckpoint, At: time.Unix(1, 0)}.Sign(key)
	state := &State{Origin: key.Origin(), Keys: []Public{{Verifier: key.Verifier()}}}
	for name, isAccepted := range map[string]func(*KeyCache) bool{
		"Open": func(kc *KeyCache) bool {
			_, err := kc.Open(checkpoint, key.Verifier())
			return err == nil
		},
		"OpenTime": func(kc *KeyCache) bool {
			_, err := kc.OpenTime(signedTime, key.Verifier())
			return err == nil
		},
		"CheckAnswer": func(kc *KeyCache) bool {
			return kc.CheckAnswer(nil, answer, key.Origin(), key.Verifier()) == nil
		},
		"WithCheckpoint": func(kc *KeyCache) bool {
			next, err := kc.WithCheckpoint(state, checkpoint, true, 1, func(*tlog.Checkpoint) error { return nil })
			return err == nil && next != state
		},
	} {
		var kc KeyCache
		for uses := 1; uses <= usesBeforeTable+1; uses++ {
			if !isAccepted(&kc) {
				t.Fatalf("%s: use %d is rejected", name, uses)
			}
			wantsTable := uses >= usesBeforeTable && !fips140.Enabled()
			if kc.hasTable(key) != wantsTable {
				t.Fatalf("%s: after %d uses, having a table is %v", name, uses, !wantsTable)
			}
		}
	}
}

func TestKeyCacheTrustsOnlyTheGivenKeys(t *testing.T) {
	retired, checkpoint := keyAndCheckpoint(t, 0)
	current, _ := keyAndCheckpoint(t, 1)
	var kc KeyCache
	var callers sync.WaitGroup
	for range 8 {
		callers.Go(func() {
			for range usesBeforeTable {
				if _, err := kc.Open(checkpoint, retired.Verifier()); err != nil {
					t.Error(err)
				}
				if _, err := kc.Open(checkpoint, current.Verifier()); !errors.Is(err, ErrUnsigned) {
					t.Errorf("a key that is only cached: %v", err)
				}
			}
		})
	}
	callers.Wait()
	if !kc.hasTable(retired) && !fips140.Enabled() {
		t.Error("the key in use has no table")
	}
	if kc.hasTable(current) {
		t.Error("a key that has signed nothing has a table")
	}
}

func TestKeyCacheIsBounded(t *testing.T) {
	var kc KeyCache
	for seed := range byte(3 * maxCachedKeys) {
		key, checkpoint := keyAndCheckpoint(t, seed)
		if _, err := kc.Open(checkpoint, key.Verifier()); err != nil {
			t.Fatal(err)
		}
		if len(kc.parsed) > maxCachedKeys {
			t.Fatalf("the cache has %d keys", len(kc.parsed))
		}
	}
}
