package reconcile

import (
	"errors"
	"fmt"
	"math/big"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tlog"
)

// TestEachWriteTakesEffectOnce covers retries before the run. A tail whose name has "forgotten" lists
// no idempotency keys.
func TestEachWriteTakesEffectOnce(t *testing.T) {
	for _, c := range []struct {
		name, lost, since, want string
		companions              int
	}{
		{"retried", "o=pending#1", "o=pending#1 o=paid", "o=pending o=paid", 0},
		{"retried batch", "a=1,b=1#1 c=1", "a=1,b=1#1", "a=1 b=1 c=1", 1},
		{"a later write was retried", "o=pending#1 o=paid#2", "o=paid#2", "o=paid", 0},
		{"a later write to a key of a batch was retried", "o=pending,j=1#1 o=paid#2", "o=paid#2", "o=paid", 0},
		{"an earlier write was retried", "o=pending#1 o=paid#2", "o=pending#1", "o=pending o=paid", 1},
		{"same value by another request", "k=1#1", "k=1#2", "k=1 k=1", 1},
		{"transaction that read other versions", "k=1#1", "k=2#1", "k=2", 0},
		{"transaction that wrote other keys", "a=1,b=1#1", "c=1,d=1#1", "c=1 d=1", 0},
		{"unchanged balances", "a=+9,b=+1#1 a=+8,c=+1#2", "k=1", "k=1 a=+9 b=+1 a=+8 c=+1", 4},
		{"changed balance, and one derived from its batch", "a=+9,b=+1#1 a=+8,c=+1#2 d=+1", "b=+1", "b=+1 d=+1", 1},
		{"put over a changed balance", "b=5", "b=+1", "b=+1", 0},
		{"balance derived from a superseded put", "a=9,o=1#1 a=+8#2 o=2#3", "o=2#3", "o=2", 0},
		{"transfer", "t=$applied,a=+9,b=+1#1 u=$declined#2", "k=1", "k=1 t=$applied a=+9 b=+1 u=$declined", 4},
		{"transfer that was declined since", "t=$applied,a=+9,b=+1#1", "t=$declined#2", "t=$declined", 0},
		{"decline that was applied since", "t=$declined#1", "t=$applied,a=+9,b=+1#2", "t=$applied a=+9 b=+1", 0},
		{"put over a newer transfer", "t=1", "t=$declined#2", "t=$declined", 0},
		{"forgotten key", "o=pending#1 k=1", "o=pending#1 o=paid", "o=pending o=paid k=1", 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFork(t, "", c.lost, c.since)
			for _, choice := range []Choice{All, None, All} {
				f.must(f.append(choice))
			}
			f.want(c.want, c.companions)
		})
	}
}

func TestRetryDuringAndAfterTheRun(t *testing.T) {
	for _, word := range []string{"k=1#1", "k=1,j=1#1", "k=L#1"} {
		versions := strings.ReplaceAll(strings.TrimSuffix(word, "#1"), ",", " ")
		f := newFork(t, "", word, "")
		f.beforeWrite(2, func() { f.write(word + " k=new") })
		f.must(f.append(All))
		f.want(versions+" k=new", 0)

		f = newFork(t, "", "a=0 "+word, "")
		f.must(f.append(All))
		appended, err := f.user.Get(t.Context(), "k", client.GetOptions{})
		f.must(err)
		f.write("k=new")
		if seq := f.write(word); seq != appended.Seq {
			t.Errorf("the retry of %s has seq %d, want %d", word, seq, appended.Seq)
		}
		f.want("a=0 "+versions+" k=new", 1+len(opsOf(word)))
	}
}

// TestLaterWriteIsRetriedDuringTheRun has the later write in the next window, so that its own
// idempotency key does not protect the batch with the earlier write.
func TestLaterWriteIsRetriedDuringTheRun(t *testing.T) {
	filler := strings.Repeat(" f=1", windowEntries)
	f := newFork(t, "", "o=pending#1"+filler+" o=paid#2", "")
	f.beforeWrite(2, func() { f.write("o=paid#2") })
	f.must(f.append(All))
	f.want("o=paid"+filler, windowEntries)
}

func TestBalanceConflictsShowTheirPayments(t *testing.T) {
	f, got := newFork(t, "a=10", "a=+7,b=+3#p a=+6,b=+4,r=1#q", "b=+1"), ""
	_, err := f.tail.Show(t.Context(), func(r *Row) error {
		got += fmt.Sprintf("%d%s:%s%s ", *r.Batch, r.IdempotencyKey, r.Key(), r.Amount)
		return nil
	})
	if want := "1p:a-3 1p:b3 3q:a-1 3q:b1 3q:r "; err != nil || got != want {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
}

func TestBalanceChangesDuringTheRun(t *testing.T) {
	f := newFork(t, "", "b=+1", "")
	f.beforeWrite(2, func() { f.write("b=+7") })
	f.must(f.append(All))
	f.want("b=+7", 0)
}

func TestTransferIsRedeliveredDuringTheRun(t *testing.T) {
	f := newFork(t, "", "t=$declined#1", "")
	f.beforeWrite(2, func() { f.write("t=$applied#2") })
	f.must(f.append(All))
	f.want("t=$applied", 0)
}

func TestClosedBalanceHidesNoAdd(t *testing.T) {
	// Only the lost region closed the balance, and then only the surviving one.
	for _, test := range []struct{ lost, since string }{{lost: "b", since: "b=+7"}, {lost: "b=+7", since: "b"}} {
		f := newFork(t, "b=+0", test.lost, test.since)
		f.must(f.append(All))
		f.want(test.since, 0)
	}
}

func TestAllAppendsToABusyKey(t *testing.T) {
	f := newFork(t, "", "k=1#1 k=2#2", "")
	f.before = func() error {
		f.write("k=new")
		return nil
	}
	f.must(f.append(All))
	f.want(strings.Repeat("k=new ", 2+maxGuardFailures)+"k=1 k=2 k=new", 2)
}

func TestUnchangedSkipsAWholeBatch(t *testing.T) {
	f := newFork(t, "", "a=1,b=1 a=2 c=1,d=1 c=2", "b=new")
	f.must(f.append(Unchanged))
	f.want("b=new c=1 d=1 c=2", 3)
	f.must(f.append(All))
	f.want("b=new c=1 d=1 c=2 a=1 b=1 a=2", 6)
}

// TestBatchIsAtomicAtEachInterruption uses a batch that is longer than a window, and too large to
// share a request with its companions.
func TestBatchIsAtomicAtEachInterruption(t *testing.T) {
	var ops []string
	for i := range windowEntries + 9 {
		ops = append(ops, fmt.Sprintf("k%d=1", i))
	}
	for _, cut := range []int{1, 3, 4, 5, 12} {
		f, writes := newFork(t, "", "gone,"+strings.Join(ops, ",")+" k0=2", ""), 0
		f.before = func() error {
			if writes++; writes > cut {
				return errors.New("cut")
			}
			return nil
		}
		if f.append(Unchanged) == nil {
			t.Fatalf("cut %d: the run was not interrupted", cut)
		}
		present := 0
		for _, err := range f.user.Range(t.Context(), client.RangeOptions{Start: "k", End: "l", KeysOnly: true}) {
			f.must(err)
			present++
		}
		if present != 0 && present != len(ops) {
			t.Errorf("cut %d: %d of %d keys exist", cut, present, len(ops))
		}
		f.before = nil
		f.must(f.append(Unchanged))
		f.want(strings.Join(ops, " ")+" k0=2", len(ops)+2)
	}
}

// TestTailWithReconciledWrites covers a region that was lost after it had appended the tail of an
// earlier failover.
func TestTailWithReconciledWrites(t *testing.T) {
	const earlier = Prefix + "earlier/"
	const lost = earlier + "choice={} k=1," + earlier + "entry/1={} j=1," + earlier + "entry/2={}"
	f := newFork(t, "", lost, "k=1,"+earlier+"entry/1={}")
	f.must(f.append(All))
	f.want("k=1 j=1", 1)
	if _, err := f.user.Get(t.Context(), earlier+"entry/2", client.GetOptions{}); err != nil {
		t.Errorf("the earlier tail would append j again: %v", err)
	}
	if d, err := LoadDecision(t.Context(), f.user, "earlier"); d != nil || err != nil {
		t.Errorf("the lost decision is in effect: %v, %v", d, err)
	}
}

// TestKeysBeyondTheWindow covers keys that the ledger retains but no longer lists.
func TestKeysBeyondTheWindow(t *testing.T) {
	f := newFork(t, "", "a=1#retried b=1#reused c=1#late", "a=1#retried b=2#reused")
	fillWindow := func() {
		for range manifest.IdempotencyWindowSize / ledger.MaxBatchOps {
			cmd, next := &ledger.Command{}, f.node.Ledger().NextSeq()
			for i := range uint64(ledger.MaxBatchOps) {
				cmd.Ops = append(cmd.Ops, ledger.WriteOp{Op: tlog.OpPut, Key: []byte("filler")})
				cmd.Claims = append(cmd.Claims, &command.Claim{Key: fmt.Sprint(next + i), FirstSeq: i, Count: 1})
			}
			_, err := f.node.Write(t.Context(), cmd)
			f.must(err)
		}
	}
	fillWindow()
	f.must(f.append(All))
	fillWindow()
	f.write("c=1#late")
	for key, want := range map[string]int{"a": 1, "b": 1, "c": 1} {
		for _, err := range f.user.History(t.Context(), key, client.HistoryOptions{}) {
			f.must(err)
			want--
		}
		if want != 0 {
			t.Errorf("%s has %d versions too many", key, -want)
		}
	}
}

func TestDeclinedWriteIsNeverAppended(t *testing.T) {
	f := newFork(t, "", "a=+70 a=+0,b=+70#p c=1#q", "")
	_, _, err := f.user.Add(t.Context(), "a", big.NewInt(-70), client.AddOptions{Min: new(big.Int), IdempotencyKey: "p"})
	if !client.IsCode(err, client.CodeBoundViolated) {
		t.Fatal(err)
	}
	f.must(f.append(All))
	f.want("a=+70 c=1", 2)
}
