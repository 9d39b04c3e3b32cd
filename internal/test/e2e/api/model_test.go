package api

import (
	"testing"

	"github.com/anishathalye/porcupine"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestModel checks that the model rejects invalid histories. Otherwise the linearizability check
// would pass vacuously.
func TestModel(t *testing.T) {
	write := func(mark string, call, ret, seq int64) porcupine.Operation {
		return porcupine.Operation{Input: &e2e.Action{Kind: e2e.Put, Key: "k", Mark: mark}, Call: call, Return: ret, Output: e2e.Effect{Status: 201, Seq: seq, Got: ""}}
	}
	see := func(mark string, call, ret, seq int64) porcupine.Operation {
		status := 200
		if mark == "" {
			status = 404
		}
		return porcupine.Operation{Input: &e2e.Action{Kind: e2e.Read, Key: "k"}, Call: call, Return: ret, Output: e2e.Effect{Status: status, Seq: seq, Got: mark}}
	}
	for _, c := range []struct {
		name string
		ops  []porcupine.Operation
		good bool
	}{
		{"a read after a write", []porcupine.Operation{write("a", 1, 2, 0), see("a", 3, 4, 0)}, true},
		{"a stale read", []porcupine.Operation{write("a", 1, 2, 0), write("b", 3, 4, 1), see("a", 5, 6, 0)}, false},
		{"a read concurrent with a write", []porcupine.Operation{write("a", 1, 2, 0), write("b", 3, 6, 1), see("a", 4, 5, 0)}, true},
		{"a value that disappears", []porcupine.Operation{write("a", 1, 2, 0), write("b", 3, e2e.Never, 1),
			see("b", 4, 5, 1), see("a", 6, 7, 0)}, false},
		{"a lost write", []porcupine.Operation{write("a", 1, 2, 0), see("", 3, 4, -1)}, false},
		{"seqs out of time order", []porcupine.Operation{write("a", 1, 2, 5), write("b", 3, 4, 4)}, false},
		{"the right value of another version", []porcupine.Operation{write("a", 1, 2, 0), see("a", 3, 4, 1)}, false},
	} {
		if got := porcupine.CheckOperations(e2e.Registers, c.ops); got != c.good {
			t.Errorf("%s: %v, want %v", c.name, got, c.good)
		}
	}
}
