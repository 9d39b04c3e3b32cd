package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/admin/reconcile"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tlog"
)

// tailOfKeys returns the tail of a lost region that has put each key into an empty ledger.
func tailOfKeys(t *testing.T, keys []string) recovery.FoundTail {
	t.Helper()
	members, err := raft.NewMembership(raft.Member{ID: 1, Role: raft.Voter, RaftAddr: "127.0.0.1:9002"})
	testkit.NoError(t, err)
	var tree tlog.Frontier
	header := &recovery.TailHeader{ClusterID: strings.Repeat("a", 32), Members: raft.AppendMembership(nil, members),
		FromRoot: tree.Root().String(), Frontier: tree.Marshal(), Reads: new(recovery.TailReads)}
	var entries, file bytes.Buffer
	for i, key := range keys {
		e := recovery.TailEntry{Record: tlog.Record{Op: tlog.OpPut, Seq: uint64(i), Time: int64(i + 1), Key: []byte(key),
			ValueHash: sha256.Sum256(nil)}}
		testkit.NoError(t, recovery.WriteTailEntry(&entries, &e))
		tree.Append(e.LeafHash())
	}
	header.Size, header.Root = tree.Size(), tree.Root().String()
	testkit.NoError(t, recovery.WriteTailHeader(&file, header))
	return recovery.FoundTail{TailHeader: header, Source: func(context.Context, uint64) (io.ReadCloser, error) {
		return io.NopCloser(io.MultiReader(&file, &entries)), nil
	}}
}

func TestLongTailIsAlignedInParts(t *testing.T) {
	c, _ := newNodeCLI(t)
	for rows, wantHeadings := range map[int]int{alignedRows: 1, alignedRows + 1: 2} {
		var keys []string
		for i := range rows {
			keys = append(keys, fmt.Sprint("key-", i))
		}
		keys[rows-1] += "-that-widens-its-column"
		tail, err := reconcile.Open(t.Context(), c, tailOfKeys(t, keys), "")
		testkit.NoError(t, err)
		t.Cleanup(tail.Close)
		var out bytes.Buffer
		cmd := &reconcileCmd{out: &printer{stdout: &out, isTerminal: func(any) bool { return false }}}
		testkit.NoError(t, cmd.processTail(t.Context(), c, tail, ""))

		table, _, _ := strings.Cut(out.String(), "\n\n")
		var heading string
		headings, listed := 0, 0
		for line := range strings.Lines(table) {
			if strings.HasPrefix(line, "SEQ") {
				heading = line
				headings++
				continue
			}
			hasKey := strings.Index(line, keys[listed]+" ") == strings.Index(heading, "KEY")
			hasState := strings.Index(line, string(reconcile.Missing)) == strings.Index(heading, "STATE")
			if !hasKey || !hasState {
				t.Fatalf("want %s, aligned with its heading:\n%s%s", keys[listed], heading, line)
			}
			listed++
		}
		if listed != rows || headings != wantHeadings {
			t.Errorf("%d rows have %d headings, want %d and %d", listed, headings, rows, wantHeadings)
		}
	}
}

func TestReconcileFailsForSkippedWrites(t *testing.T) {
	failingChoices := map[reconcile.State]string{
		reconcile.KeyChange: "all unchanged", reconcile.IndexChange: "all unchanged",
		reconcile.SubjectChange: "all unchanged", reconcile.Uncertain: "all unchanged",
		reconcile.BalanceConflict: "all", reconcile.SubjectConflict: "all",
		reconcile.Appended: "", reconcile.Reconciled: "", reconcile.Void: "", reconcile.Conflict: "", reconcile.Retried: "",
		reconcile.Declined: "", reconcile.Superseded: "", reconcile.Expiry: "", reconcile.Reserved: "",
	}
	for state, want := range failingChoices {
		var failed []string
		for _, choice := range []reconcile.Choice{"", reconcile.All, reconcile.Unchanged, reconcile.None} {
			cmd := &reconcileCmd{choice: choice, skipped: reconcile.Counts{}}
			cmd.countSkipped(reconcile.Counts{state: 1}, nil)
			cmd.countSkipped(reconcile.Counts{reconcile.Appended: 1}, nil) // a later tail
			if cmd.skippedError() != nil {
				failed = append(failed, string(choice))
			}

			cmd.acceptsSkipped = true
			testkit.NoError(t, cmd.skippedError())
		}
		if got := strings.Join(failed, " "); got != want {
			t.Errorf("%s fails the choices %q, want %q", state, got, want)
		}
	}
}
