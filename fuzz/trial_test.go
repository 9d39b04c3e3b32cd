package fuzz

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/vfs"
)

// A trial is one program and its outcome.
type trial struct {
	t    testing.TB
	done *outcome
}

// fail ends the test with a description of the program.
func (tr *trial) fail(format string, args ...any) {
	tr.t.Helper()
	tr.t.Fatalf(format+"\nafter these edits:\n  %s", append(args, strings.Join(tr.done.log, "\n  "))...)
}

// checkRejection checks that a reader's error is a corruption error.
func (tr *trial) checkRejection(what string, err error) {
	tr.t.Helper()
	if err != nil && !errors.As(err, new(*vfs.CorruptError)) {
		tr.fail("%s: err = %v, want a corruption error", what, err)
	}
}

// bounded runs f, which reads files of the given size, and fails if it allocates more than that
// plus 1 MiB.
func (tr *trial) bounded(what string, size int, f func()) {
	tr.t.Helper()
	if got, limit := testkit.Allocated(f), uint64(size)+1<<20; got > limit {
		tr.fail("%s: %d bytes allocated for %d", what, got, size)
	}
}

// draw generates the programs of a short run. Most have one or two edits, which get furthest into
// the parser.
func draw(seed uint64, n int, try func(which uint8, code []byte)) {
	random := rand.New(rand.NewPCG(seed, 0))
	for range n {
		code := make([]byte, editBytes*(1+random.IntN(2)*random.IntN(4)))
		for i := range code {
			code[i] = byte(random.Uint32())
			if at := i % editBytes; (at == 0 || at == editBytes-1) && random.IntN(2) == 0 {
				code[i] = 0 // Set a field with a small argument.
			}
		}
		try(uint8(random.Uint32()), code)
	}
}
