package main

import (
	"strconv"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestVerifiedReadsFailBeyondTheLedger(t *testing.T) {
	c, cli := newNodeCLI(t)
	cli.warns = true
	cli.mustRun("index", "add", "i", "--prefix", "a", "--field", "n")
	verifier := strings.TrimSpace(cli.mustRun("checkpoint", "--verifier-key"))
	for _, command := range []string{
		"get a --as-of-seq", "get --many a --as-of-seq", "get a --seq", "verify a --seq", "range a --as-of-seq", "range absent --as-of-seq",
		"export a/ --as-of-seq", "index query i --eq 1 --as-of-seq", "evidence --index i -o - --as-of-seq", "history a --before", "entries --from",
	} {
		// The published checkpoint is unlikely to cover this write yet.
		written, err := c.Put(t.Context(), "a", []byte(`{"n":"1"}`), client.PutOptions{})
		testkit.NoError(t, err)
		readAt := func(seq uint64) []string {
			return append(strings.Fields(command), strconv.FormatUint(seq, 10), "--verifier-key", verifier, "--detailed-exit-codes")
		}
		cli.mustRun(readAt(written.Seq)...)
		cli.expect(exitBehind, "has not reached", readAt(written.Seq+1000)...)
	}
}
