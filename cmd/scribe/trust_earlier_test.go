package main

import (
	"strconv"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestVerifiedReadsWarnOfAnEarlierState(t *testing.T) {
	c, cli := newNodeCLI(t)
	cli.warns = true
	cli.mustRun("index", "add", "i", "--prefix", "a", "--field", "n")
	written, err := c.Put(t.Context(), "a", []byte(`{"n":"1"}`), client.PutOptions{})
	testkit.NoError(t, err)
	verifier := strings.TrimSpace(cli.mustRun("checkpoint", "--verifier-key"))
	for _, command := range []string{"get a", "get absent", "get --many a", "range a", "range absent", "index query i --eq 1"} {
		for seq, wantsWarning := range map[uint64]bool{written.Seq: false, written.Seq + 1000: true} {
			args := append(strings.Fields(command), "--as-of-seq", strconv.FormatUint(seq, 10), "--verifier-key", verifier)
			if _, _, stderr := cli.run(args...); strings.Contains(stderr, "has not reached entry") != wantsWarning {
				t.Errorf("%s as of %d: %q", command, seq, stderr)
			}
		}
	}
}
