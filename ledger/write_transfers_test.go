package ledger

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

func intOf(n int) integer.Int {
	x, _ := integer.Parse([]byte(strconv.Itoa(n)))
	return x
}

// newTransfer returns the write that a node would plan. Accounts other than the bank have the minimum 0.
func newTransfer(key string, hasData bool, adds ...transfer.Add) *Command {
	record := transfer.Record{Outcome: transfer.Applied, Adds: adds, HasSubject: hasData, Salt: strings.Repeat("ab", 16)}
	isNew := []Condition{{Kind: IfUnchanged, Seqs: []uint64{0}}}
	w := &Command{IsBatch: true, Decision: &command.Decision{MayDecline: true},
		Ops: []WriteOp{{Op: tlog.OpPut, Key: []byte(key), ContentType: integer.TransferContentType, Value: record.Encode(), Conditions: isNew}}}
	if hasData {
		w.Ops = append(w.Ops, WriteOp{Op: tlog.OpPut, Key: []byte(key + "/data"), Value: []byte(`{"outcome":"data"}`), Conditions: isNew})
	}
	for _, add := range adds {
		amount, _ := strconv.Atoi(add.Amount)
		op := WriteOp{Key: []byte(add.Key)}
		op.SetAdd(&command.Add{Amount: intOf(amount), KeepsTerms: true, InBook: new(command.InBook)})
		if add.IfExists {
			op.Conditions = []Condition{{Kind: IfMatch, Any: true}}
		}
		if add.Key != "bank" {
			op.Add.InBook.Rules.Min = terms.At(intOf(0))
		}
		w.Ops = append(w.Ops, op)
	}
	return w.WithCommitments()
}

// newTermsChange returns the write that gives an account exactly these terms.
func newTermsChange(account, text string) *Command {
	next, _ := terms.Parse(text)
	op := WriteOp{Key: []byte(account)}
	op.SetAdd(&command.Add{KeepsTerms: true, InBook: &command.InBook{Change: new(terms.Replace(next))}})
	return (&Command{IsBatch: true, Ops: []WriteOp{op}}).WithCommitments()
}

func encodeFor(t testing.TB, l *Ledger, w *Command) []byte {
	found, err := l.Check(t.Context(), w)
	testkit.NoError(t, err)
	data, err := command.EncodeIndexed(w, found, l.Indexes())
	testkit.NoError(t, err)
	return data
}

func addIndexCommands(t testing.TB) (commands [][]byte) {
	for name, paths := range map[string][]string{"outcome": {"outcome"}, "reason": {"reason.code", "reason.key", "reason.balance"}} {
		d := index.Definition{Name: name}
		for _, path := range paths {
			f, err := index.NewField(path, index.Text)
			testkit.NoError(t, err)
			d.Fields = append(d.Fields, f)
		}
		data, err := command.EncodeAddIndex("", d)
		testkit.NoError(t, err)
		commands = append(commands, data)
	}
	return commands
}

type modelAccount struct {
	balance, min int
	state        string
}

// TestDecidedTransfers races transfers with changes of terms, seals and evictions. Every command has
// outdated lookups. The ledger must equal one that is given the model's entries as ordinary puts, and
// so has its index rows from a proposer. A replay must not need the object store.
func TestDecidedTransfers(t *testing.T) {
	names := []string{"bank", "ann", `b"o\b`, "cé\n", "absent"}
	outcomes := map[string]int{}
	for seed := range uint64(5) {
		random := rand.New(rand.NewPCG(seed, 1))
		r, reference := newReplayRig(t), newReplica(t, nil)
		mirror := func(data []byte) Result {
			data = bytes.Clone(data)
			command.StampTime(data, int64(len(r.log)))
			return mustApply(t, reference.l, reference.l.AppliedIndex()+1, data)
		}
		mirrorSince := func(from int) {
			for _, data := range r.log[from:] {
				mustApply(t, reference.l, reference.l.AppliedIndex()+1, bytes.Clone(data))
				testkit.NoError(t, flushAll(reference.l))
			}
		}
		r.commit(addIndexCommands(t)...)
		mirrorSince(0)
		model, used := map[string]*modelAccount{}, map[string]bool{}

		for round := range 6 {
			var writes []*Command
			var encoded [][]byte
			for i := range 50 {
				key := fmt.Sprintf("t/%d", random.IntN(round*150+i+1)) // Some are redeliveries.
				payer, payee, amount := names[random.IntN(4)], names[random.IntN(5)], 1+random.IntN(100)
				w := newTransfer(key, random.IntN(4) == 0, transfer.Add{Key: payer, Amount: strconv.Itoa(-amount)},
					transfer.Add{Key: payee, Amount: strconv.Itoa(amount), IfExists: payee == "absent"})
				if random.IntN(6) == 0 && payer != "bank" {
					choices := []string{"", "", ";min=-50", ";state=frozen", ";min=-50;state=closed"}
					w = newTermsChange(payer, choices[random.IntN(len(choices))])
				}
				writes, encoded = append(writes, w), append(encoded, encodeFor(t, r.whole.l, w))
			}

			for i, w := range writes {
				if i == 25 {
					from := len(r.log)
					r.commit(command.EncodeSeal(command.SealAny))
					r.install()
					mirrorSince(from)
				}
				r.commit(encoded[i])
				result, key := r.results[len(r.results)-1], string(w.Ops[0].Key)
				if w.Decision != nil && used[key] {
					if !IsRecordTaken(result.Err) {
						t.Fatalf("a redelivery got %v", result.Err)
					}
					outcomes["redelivery"]++
					continue
				}
				used[key] = true
				ops, outcome := decideInModel(model, w)
				outcomes[outcome]++
				want := mirror(encodeFor(t, reference.l, &Command{IsBatch: true, Ops: ops}))
				if result.Err != nil || result.Receipt != want.Receipt {
					t.Fatalf("seed %d, %s: got %+v, want %+v for %s", seed, outcome, result, want, ops[0].Value)
				}
			}
			r.evict()
			testkit.NoError(t, r.replayWithoutStore())
			want := reference.l.tree.Load().Frontier()
			for _, l := range []*Ledger{r.whole.l, r.member.l} {
				if got := l.tree.Load().Frontier(); got.Root() != want.Root() {
					t.Fatalf("seed %d, round %d: the roots differ", seed, round)
				}
			}
		}
	}

	for _, outcome := range []string{"applied", "redelivery", "key_not_found", "account_frozen", "account_closed", "terms", "rules"} {
		if outcomes[outcome] == 0 {
			t.Errorf("no transfer has the outcome %s", outcome)
		}
	}
}

// decideInModel returns the entries that w must append.
func decideInModel(model map[string]*modelAccount, w *Command) (ops []WriteOp, outcome string) {
	for _, op := range w.Ops {
		ops = append(ops, WriteOp{Op: tlog.OpPut, Key: op.Key, ContentType: op.ContentType, Value: op.Value})
	}
	first := w.FirstAdd()
	decline := func(code, key, rest string) []WriteOp {
		quoted := strings.NewReplacer(`"`, `\u0022`, `\`, `\u005c`, "\n", `\u000a`).Replace(key)
		start := fmt.Sprintf(`"declined","reason":{"code":"%s","key":"%s"%s}`, code, quoted, rest)
		ops[0].Value = bytes.Replace(ops[0].Value, []byte(`"applied"`), []byte(start), 1)
		return ops[:first]
	}
	if last := w.Ops[len(w.Ops)-1]; len(last.Conditions) > 0 {
		return decline("key_not_found", string(last.Key), ""), "key_not_found"
	}

	changed := map[string]*modelAccount{}
	for i := first; i < len(ops); i++ {
		key, a := string(ops[i].Key), modelAccount{}
		if known := changed[key]; known != nil {
			a = *known
		} else if known := model[key]; known != nil {
			a = *known
		}
		amount := int(w.Ops[i].Add.Amount.Big().Int64())
		balance := fmt.Sprintf(`,"balance":"%d"`, a.balance)
		switch {
		case (a.state == "closed" && amount != 0) || (a.state == "frozen" && amount < 0):
			return decline("account_"+a.state, key, balance), "account_" + a.state
		case amount < 0 && key != "bank" && a.min != 0 && a.balance+amount < a.min:
			return decline("bound_violated", key, balance+`,"bound":"-50","source":"terms"`), "terms"
		case amount < 0 && key != "bank" && a.min == 0 && a.balance+amount < 0:
			return decline("bound_violated", key, balance+`,"bound":"0","source":"rules"`), "rules"
		}
		a.balance += amount
		if change := w.Ops[i].Add.InBook.Change; change != nil {
			_, a.state, _ = strings.Cut(change.String(), "state=")
			a.min = -50 * strings.Count(change.String(), "min")
		}
		if a.min != 0 {
			ops[i].ContentType += ";min=-50"
		}
		if a.state != "" {
			ops[i].ContentType += ";state=" + a.state
		}
		ops[i].Value, changed[key] = []byte(strconv.Itoa(a.balance)), &a
	}
	for key, a := range changed {
		model[key] = a
	}
	return ops, "applied"
}

func TestTransferAfterOneWithoutOutcomeIsStale(t *testing.T) {
	l := newReplica(t, nil).l
	apply := func(w *Command) error { return mustApply(t, l, l.AppliedIndex()+1, encodeFor(t, l, w)).Err }
	overdraw := func(key string, decision command.Decision) *Command {
		w := newTransfer(key, false, transfer.Add{Key: "ann", Amount: "-5"}, transfer.Add{Key: "shop", Amount: "5"})
		w.Decision = &decision
		return w
	}
	following, undecided := command.Decision{MayDecline: true, Follows: true}, command.Decision{MayDecline: true, Undecided: []int{1}}

	if err := apply(overdraw("t/1", undecided)); !errors.As(err, new(*AddError)) {
		t.Fatalf("an undecided account: got %v, want the add's error", err)
	}
	for range 2 {
		if err := apply(overdraw("t/2", following)); err != ErrStaleLookups {
			t.Fatalf("a following transfer: got %v, want it to be stale", err)
		}
	}

	// A replay can start at a seal, so nothing before one may count.
	mustApply(t, l, l.AppliedIndex()+1, command.EncodeSeal(command.SealAny))
	testkit.NoError(t, apply(overdraw("t/2", following)))

	if err := apply(overdraw("t/2", following)); !IsRecordTaken(err) {
		t.Fatalf("a redelivery: got %v", err)
	}
	testkit.NoError(t, apply(overdraw("t/3", following)))
}

func TestClosingIsStaleAfterItsAccountHasChanged(t *testing.T) {
	l := newReplica(t, nil).l
	apply := func(data []byte) error { return mustApply(t, l, l.AppliedIndex()+1, data).Err }
	planClosing := func() []byte {
		w := newTermsChange("ann", ";state=closed")
		w.Ops[0].AssumeUnchanged(l.NextSeq())
		return encodeFor(t, l, w)
	}
	testkit.NoError(t, apply(encodeFor(t, l, newTermsChange("ann", ""))))

	overtaken := planClosing()
	testkit.NoError(t, apply(encodeFor(t, l, newTermsChange("ann", ";min=-50"))))
	if err := apply(overtaken); err != ErrStaleLookups {
		t.Fatalf("got %v, want the closing to be stale", err)
	}
	testkit.NoError(t, apply(planClosing()))
}
