package main

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestBackupReplacesLostTiles(t *testing.T) {
	c, cli := newNodeCLI(t)
	cli.warns = true
	_, err := c.Batch(t.Context(), slices.Repeat([]client.BatchOp{{Op: client.OpPut, Key: "a", Value: []byte("1")}}, 700), "")
	testkit.NoError(t, err)
	taken := t.TempDir()
	cli.mustRun("backup", taken)

	for _, lost := range []string{"0/001", "0/002.p", "1"} {
		for _, hasGrown := range []bool{false, true} {
			testkit.NoError(t, os.RemoveAll(filepath.Join(taken, "tiles/tile", lost)))
			if code, _, _ := cli.run("fsck", "--bucket", taken); code != exitCorrupt {
				t.Fatalf("without %s, fsck exits with %d", lost, code)
			}
			if hasGrown {
				cli.mustRun("put", "b", "2")
			}
			cli.mustRun("backup", taken)
			cli.mustRun("fsck", "--bucket", taken)
		}
	}
}
