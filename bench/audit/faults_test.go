package main

import (
	"errors"
	"testing"
)

// TestFaults runs -faults on a small ledger. At this size, no tile has both an unreadable entry and
// a forged leaf hash; the first would hide the second.
func TestFaults(t *testing.T) {
	p, err := makeLedger(t.TempDir(), 60_000)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(runAudit(p), runBaseline(p), findFaults(p, t.Output())); err != nil {
		t.Fatal(err)
	}
}
