package witness

import (
	"testing"
	"time"
)

// TestObjection checks that a witness objects if it has more or different entries, but not if it
// lags or is unreachable.
func TestObjection(t *testing.T) {
	l := newLog(t, 0)
	w := newFakeWitness(l, "w/1")
	server := serve(t, w)
	b := newTestCosigner(t, l, Options{Policy: policyOf(t, 1, func(int) string { return server.URL }, w), Timeout: time.Minute})
	if signed, _ := b.cosign(t, 7); signed != 1 {
		t.Fatal(b.out.String())
	}
	for size, objects := range map[uint64]bool{6: true, 7: false, 8: false} {
		if objection := b.Objection(t.Context(), l.signed(t, size)); (objection != "") != objects {
			t.Errorf("a witness of 7 entries is asked about %d: %q", size, objection)
		}
	}
	if b.Objection(t.Context(), newLog(t, 3).signed(t, 7)) == "" {
		t.Error("no objection to another history")
	}
	server.Close()
	if objection := b.Objection(t.Context(), l.signed(t, 6)); objection != "" {
		t.Errorf("a witness that is away: %s", objection)
	}
}
