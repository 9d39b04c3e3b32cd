package client

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// A restore or a failover appends the new cluster's id to the origin.
const (
	firstOrigin   = "example.com/ledger"
	secondOrigin  = firstOrigin + "/0000000b"
	siblingOrigin = firstOrigin + "/0000000c"
	thirdOrigin   = secondOrigin + "/0000000d"
)

func checkpointOf(origin string, size uint64) tlog.Checkpoint {
	return tlog.Checkpoint{Origin: origin, Size: size}
}

func keyOf(t *testing.T, origin string) *sign.Key {
	t.Helper()
	key, err := sign.NewKey(origin, rand.NewChaCha8([32]byte{}))
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// declare returns the key change with which the origin to continues from former. A failover has a root,
// and the former key signs it too.
func declare(t *testing.T, former sign.Former, to string) string {
	t.Helper()
	signers := []*sign.Key{keyOf(t, to)}
	if former.Root != (merkle.Hash{}) {
		signers = append(signers, keyOf(t, former.Origin))
	}
	change := sign.Change{Origin: to, After: 1, Cluster: "d", Reason: sign.Restored, Former: former,
		Keys: []sign.Public{{Verifier: signers[0].Verifier()}}}
	text, err := change.Sign(signers...)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestPinChange(t *testing.T) {
	at := func(size uint64) tlog.Checkpoint { return checkpointOf(firstOrigin, size) }
	for _, tt := range []struct {
		when                           string
		seen, verifiedAgainst, current tlog.Checkpoint
		want                           pinChange
	}{
		{"the client has no pin", at(5), tlog.Checkpoint{}, tlog.Checkpoint{}, movePin},
		{"the checkpoint extends the pin", at(9), at(5), at(5), movePin},
		{"the checkpoint is the pin", at(5), at(5), at(5), keepPin},
		{"the server lags", at(3), at(5), at(5), keepPin},
		{"the server lags, and another call has moved the pin", at(3), at(5), at(9), keepPin},
		{"another call has extended the same pin further", at(7), at(5), at(9), verifyAgain},
		{"another call has extended the same pin less", at(9), at(5), at(7), verifyAgain},
		{"another call has set the first pin", at(3), tlog.Checkpoint{}, at(5), verifyAgain},
		{"a new origin has the same entries", checkpointOf(secondOrigin, 5), at(5), at(5), movePin},
		{"the former origin has the same entries", at(5), checkpointOf(secondOrigin, 5), checkpointOf(secondOrigin, 5), keepPin},
	} {
		if got := decidePinChange(tt.seen, tt.verifiedAgainst, tt.current); got != tt.want {
			t.Errorf("when %s: got %d, want %d", tt.when, got, tt.want)
		}
	}
}

func TestRelationOfOrigins(t *testing.T) {
	given := trust.Keys{}.WithGiven([]string{keyOf(t, firstOrigin).Verifier()})
	failover := func(from, to string) string {
		return declare(t, sign.Former{Origin: from, Size: 5, Root: merkle.Hash{1}}, to)
	}
	once := given.Follow(failover(firstOrigin, secondOrigin))
	twice := once.Follow(failover(secondOrigin, thirdOrigin))
	for _, tt := range []struct {
		when string
		keys trust.Keys
		pin  tlog.Checkpoint
		seen string
		want originRelation
	}{
		{"the ledger has failed over", once, checkpointOf(firstOrigin, 5), secondOrigin, afterFailover},
		{"it has failed over twice", twice, checkpointOf(firstOrigin, 5), thirdOrigin, afterFailover},
		{"the server is in the lost region", once, checkpointOf(secondOrigin, 9), firstOrigin, beforeFailover},
		{"no trusted key has signed the new origin", given, checkpointOf(firstOrigin, 5), secondOrigin, afterRestore},
		{"a restore follows a failover", once, checkpointOf(firstOrigin, 5), thirdOrigin, afterRestore},
		{"the server runs the ledger that was replaced", given, checkpointOf(secondOrigin, 9), firstOrigin, beforeRestore},
		{"one backup was restored twice", given, checkpointOf(secondOrigin, 9), siblingOrigin, afterRestore},
		{"the pin has no entry to compare with a sibling", given, checkpointOf(secondOrigin, 0), siblingOrigin, unrelatedOrigin},
		{"the server runs another ledger", given, checkpointOf(firstOrigin, 5), "example.org/ledger", unrelatedOrigin},
	} {
		if got := relateOrigins(tt.keys, tt.pin, tt.seen); got != tt.want {
			t.Errorf("when %s: got %d, want %d", tt.when, got, tt.want)
		}
	}
}

func TestDeclaredLoss(t *testing.T) {
	restore := func(kept uint64, to string) []string {
		return []string{declare(t, sign.Former{Origin: firstOrigin, Size: kept}, to)}
	}
	pin := checkpointOf(firstOrigin, 9)
	for _, tt := range []struct {
		when    string
		changes []string
		want    *LostTailError // nil for a fork
	}{
		{"the restore has kept fewer entries than the pin", restore(5, secondOrigin),
			&LostTailError{Pinned: pin, End: checkpointOf(firstOrigin, 5)}},
		{"the restore claims to have kept all pinned entries", restore(9, secondOrigin), nil},
		{"the declared restore leads to another origin", restore(5, siblingOrigin), nil},
		{"the ledger declares no restore", nil, nil},
	} {
		got := findDeclaredLoss(tt.changes, pin, secondOrigin)
		if (got == nil) != (tt.want == nil) || (got != nil && *got != *tt.want) {
			t.Errorf("when %s: got %v, want %v", tt.when, got, tt.want)
		}
	}
}

func TestAcceptableLoss(t *testing.T) {
	lost := &LostTailError{Pinned: checkpointOf(firstOrigin, 9), End: checkpointOf(firstOrigin, 5)}
	for _, tt := range []struct {
		when string
		seen string
		err  error
		want *LostTailError
	}{
		{"the new origin lacks pinned entries", secondOrigin, lost, lost},
		{"the lost pin is in the state file", secondOrigin, fmt.Errorf("the checkpoint in a file: %w", lost), lost},
		{"the server itself shows the lost entries", firstOrigin, lost, nil},
		{"the history has forked", secondOrigin, &ForkError{}, nil},
		{"no trusted key has signed the checkpoint", secondOrigin, &UnsignedError{}, nil},
		{"nothing is lost", secondOrigin, nil, nil},
	} {
		if got := findAcceptableLoss(checkpointOf(tt.seen, 7), tt.err); got != tt.want {
			t.Errorf("when %s: got %v, want %v", tt.when, got, tt.want)
		}
	}
}

func TestExplanationOfAnUnknownSigner(t *testing.T) {
	for _, tt := range []struct {
		when   string
		signer unknownSigner
		want   bool
	}{
		{"the changes name no other key", unknownSigner{}, false},
		{"the changes claim a restore or a lost key", unknownSigner{isKeyReplaced: true}, true},
		{"the changes are unavailable", unknownSigner{changesErr: errors.New("connection reset")}, true},
		{"the server has no route for changes", unknownSigner{changesErr: &Error{Code: CodeNoRoute}}, false},
		{"the response for the changes is invalid", unknownSigner{changesErr: invalidProof("document", "invalid")}, false},
	} {
		if got := tt.signer.isExplained(); got != tt.want {
			t.Errorf("when %s: got %t, want %t", tt.when, got, tt.want)
		}
	}
}
