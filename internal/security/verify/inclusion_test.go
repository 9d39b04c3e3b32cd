package verify

import (
	"crypto/sha256"
	"errors"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/tlog"
)

// The record of a plain value commits to no subject, so its proof must not confirm one.
func TestPlainValueHasNoSubject(t *testing.T) {
	value := []byte("v")
	record := tlog.Record{Op: tlog.OpPut, ValueSize: 1, ValueHash: sha256.Sum256(value)}
	for _, claim := range []Claim{{Subject: "alice"}, {Salt: make([]byte, 32)}} {
		claim.Value, claim.HasValue = value, true
		e := &Inclusion{Record: record}
		err := CheckValue(&Proof{ValueHash: record.ValueHash}, e, claim)
		if !errors.As(err, new(*ProofError)) || !strings.Contains(err.Error(), "has no subject") || e.ValueChecked {
			t.Errorf("%+v: got %v", claim, err)
		}
	}
}
