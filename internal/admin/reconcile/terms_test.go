package reconcile

import (
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

func (f *fork) freeze(key string) {
	_, err := f.user.FreezeAccount(f.Context(), key)
	f.must(err)
}

func (f *fork) unfreeze(key string) {
	_, err := f.user.UnfreezeAccount(f.Context(), key)
	f.must(err)
}

func (f *fork) limit(key, minimum string) {
	_, err := f.user.LimitAccount(f.Context(), key, client.AccountLimits{Min: minimum})
	f.must(err)
}

func (f *fork) seize(key, account string) {
	_, err := f.user.SubmitTransfer(f.Context(), client.Transfer{Key: key, Adds: []client.TransferAdd{
		{Key: account, Amount: big.NewInt(-70), Force: true}, {Key: "w/court", Amount: big.NewInt(70)}}})
	f.must(err)
}

// wantChanges shows the tail if choice is empty, and otherwise appends it.
func (f *fork) wantChanges(choice Choice, want ...string) {
	f.Helper()
	var got []string
	visit := func(r *Row) error {
		if r.Terms != nil {
			got = append(got, fmt.Sprintf("%s %s %s", r.Key(), encode(r.Terms.Request), r.Terms.Status))
		}
		return nil
	}

	var err error
	if choice == "" {
		_, err = f.tail.Show(f.Context(), visit)
	} else {
		_, err = f.tail.Append(f.Context(), choice, visit)
	}
	f.must(err)
	if !slices.Equal(got, want) {
		f.Errorf("the changes of terms are\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestLostTermsAreRestored(t *testing.T) {
	f, twin := newBookFork(t, func(twin *fork) {
		twin.limit("w/bob", "-50")
		twin.pay("t/overdraft", "w/bob", "w/ann", nil)
		twin.limit("w/bob", "rules")
		twin.freeze("w/ann")
		twin.freeze("w/ann")
		twin.seize("t/seized", "w/ann")
		twin.pay("t/frozen", "w/ann", "w/shop", nil)
		twin.limit("w/cy", "0")
		_, err := twin.user.CloseAccount(t.Context(), "w/cy")
		twin.must(err)
	})

	changes := []string{`w/bob {"min":"-50"} `, `w/bob {"min":"rules"} `, `w/ann {"state":"frozen"} `, `w/cy {"min":"0"} `, `w/cy {"state":"closed"} `}
	withStatus := func(status TermsStatus) (lines []string) {
		for _, change := range changes {
			lines = append(lines, change+string(status))
		}
		return lines
	}
	f.wantChanges("", withStatus(TermsPending)...)
	f.wantChanges(Unchanged, withStatus(TermsRestored)...)
	size := f.node.Ledger().NextSeq()
	f.wantChanges(Unchanged, withStatus(TermsRestored)...)
	if f.node.Ledger().NextSeq() != size {
		t.Error("the second run has written entries")
	}

	if got, want := f.listAccounts(), twin.listAccounts(); !slices.Equal(got, want) {
		t.Errorf("the accounts are %q, want %q", got, want)
	}
	f.wantRestored("t/frozen")
}

func (f *fork) wantRestored(key string) {
	f.Helper()
	v, err := f.user.Get(f.Context(), key, client.GetOptions{})
	f.must(err)
	if record, err := transfer.Parse(v.Data); err != nil || !record.IsRestored {
		f.Errorf("the record is %s: %v", v.Data, err)
	}
}

func TestLostFreezeConflictsWithALaterPayment(t *testing.T) {
	f, _ := newBookFork(t, func(twin *fork) {
		twin.freeze("w/ann")
		twin.seize("t/seized", "w/ann")
	})
	f.pay("t/since", "w/ann", "w/shop", nil)

	f.wantChanges(All, `w/ann {"state":"frozen"} conflict`)
	const seizure = `{"key":"t/seized","adds":[{"key":"w/ann","amount":"-70","force":true},{"key":"w/court","amount":"70"}]}`
	if _, got := f.appendAll(); got != seizure {
		t.Errorf("the transfers are %s", got)
	}

	f.freeze("w/ann")
	f.wantChanges(All, `w/ann {"state":"frozen"} repeated`)
}

func TestAnUnfreezeIsRepeatedWithItsFreeze(t *testing.T) {
	f, _ := newBookFork(t, func(twin *fork) {
		twin.freeze("w/ann")
		twin.unfreeze("w/ann")
	})
	f.pay("t/since", "w/bank", "w/ann", nil)
	f.wantChanges(All, `w/ann {"state":"frozen"} conflict`, `w/ann {"state":"open"} conflict`)
}

func TestNoLostWriteUndoesALaterFreeze(t *testing.T) {
	f, _ := newBookFork(t, func(twin *fork) {
		twin.limit("w/ann", "-5")
		twin.pay("t/1", "w/ann", "w/shop", nil)
	})
	f.freeze("w/ann")
	before := f.listAccounts()

	f.wantChanges(All, `w/ann {"min":"-5"} conflict`)
	if after := f.listAccounts(); !slices.Equal(after, before) {
		t.Errorf("the accounts are %q, want %q", after, before)
	}
}

func TestLostTermsOfADroppedBookNeedItsRules(t *testing.T) {
	f, _ := newBookFork(t, func(twin *fork) { twin.freeze("w/ann") })
	f.must(f.user.DropAccountRules(t.Context(), "t/"))
	f.wantChanges(All, `w/ann {"state":"frozen"} needs_rules`)

	f.setRules("0")
	f.wantChanges(All, `w/ann {"state":"frozen"} restored`)
	if accounts := strings.Join(f.listAccounts(), "\n"); !strings.Contains(accounts, "state=frozen") {
		t.Errorf("the accounts are %s", accounts)
	}
}

// The record is too large to share a batch with its companion, so a later run must recognize it by its content.
func TestRestoredDeclineIsRecognizedAfterAnInterruption(t *testing.T) {
	f, _ := newBookFork(t, func(twin *fork) {
		_, err := twin.user.SubmitTransfer(t.Context(), client.Transfer{Key: "t/large", Data: strings.Repeat("x", largePadding-400),
			Adds: []client.TransferAdd{{Key: "w/ann", Amount: big.NewInt(-70)}, {Key: "w/shop", Amount: big.NewInt(70)}}})
		twin.must(err)
	})

	f.before = func() error {
		if _, err := f.user.Get(t.Context(), "t/large", client.GetOptions{}); err == nil {
			return errors.New("cut")
		}
		return nil
	}
	if f.append(All) == nil {
		t.Fatal("the run was not interrupted")
	}
	f.wantRestored("t/large")
	_, err := f.user.Get(t.Context(), f.tail.names.intentKey(), client.GetOptions{})
	f.must(err)

	f.before = nil
	if states, transfers := f.appendAll(); states != "reconciled" || transfers != "" {
		t.Errorf("the record is %s, with the transfers %.100s", states, transfers)
	}
}

func TestADebitWithTheBooksMinimumWaitsForAnEarlierCredit(t *testing.T) {
	f, _ := newBookFork(t, func(twin *fork) {
		_, err := twin.user.SubmitTransfer(t.Context(), client.Transfer{Key: "t/salary", Subject: "bob", Data: "May",
			Adds: []client.TransferAdd{{Key: "w/bank", Amount: big.NewInt(-50)}, {Key: "w/bob", Amount: big.NewInt(50)}}})
		twin.must(err)
		twin.pay("t/rent", "w/bob", "w/shop", nil)
		twin.pay("t/loan", "w/bank", "w/cy", nil)
	})
	f.pay("t/since", "w/bank", "w/ann", nil)

	var groups []TransferGroup
	_, err := f.tail.Show(t.Context(), func(r *Row) error {
		if r.Transfer != nil {
			groups = append(groups, r.Transfer.Withheld)
		}
		return nil
	})
	f.must(err)
	if want := []TransferGroup{GroupSubject, GroupAfterSubject, ""}; !slices.Equal(groups, want) {
		t.Errorf("the groups are %q, want %q", groups, want)
	}
}
