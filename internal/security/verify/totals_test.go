package verify

import (
	"slices"
	"testing"
)

func TestTotalsAreExact(t *testing.T) {
	a := Attestation{Totals: []string{"n", "a.1.n", "none"}}
	for _, value := range []string{`{"n":9007199254740993}`, `{"n":0.10}`, `{"n":-2E-3,"a":[0,{"n":1e2}]}`,
		``, `7`, `{"n":"1.5"}`, `{"n":"1,5"}`, `{"n":"007"}`, `{"n":[1]}`, `{"n":1,"n":2}`, `{"n":1}x`, `{"n":1e401}`, `{"n":1e-99999999999999999999}`, `{"a.1.n":1}`} {
		a.Records = append(a.Records, EvidenceRecord{Value: []byte(value)})
	}
	want := []Total{{"n", "9007199254740994.598", 4}, {"a.1.n", "100", 1}, {"none", "0", 0}}
	if got := a.AddTotals(); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
