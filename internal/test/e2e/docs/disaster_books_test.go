//go:build disaster

package docs

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// These constants match testdata/payer.py.
const (
	accountPrefix  = "shop/drill/accounts/"
	paymentPrefix  = "shop/drill/payments/"
	accounts       = 40
	openingBalance = 100
)

// offeredKey is the balance that a client tries to change on the old members.
const offeredKey = "shop/offered"

// An attempt is one call of the payer. Only a payment whose outcome is unknown has further attempts.
type attempt struct {
	Key, Phase, Outcome string
	Seq                 uint64
}

func (a attempt) isBeforeRecovery() bool { return a.Phase == phaseHealthy || a.Phase == phaseLagging }

// books holds the records of a drill.
type books struct {
	first, last map[string]attempt // by the payment's key
	ledger      map[string]string  // the final accounts and payments
	listed      map[string]string  // the state of each key that scribe reconcile has listed
	sourceSize  uint64             // the entries in the source of the restore
	offers      []string           // the exit status of each payment sent to only the old members
}

// readJSON returns the sequence of JSON values in a file.
func readJSON[T any](t *testing.T, dir, name string) (values []T) {
	file, err := os.Open(filepath.Join(dir, name))
	testkit.NoError(t, err)
	defer file.Close()
	for decoder := json.NewDecoder(file); decoder.More(); {
		var value T
		testkit.NoError(t, decoder.Decode(&value))
		values = append(values, value)
	}
	if len(values) == 0 {
		t.Fatalf("the file %q of the results is empty", name)
	}
	return values
}

func readBooks(t *testing.T, dir string) *books {
	b := &books{first: map[string]attempt{}, last: map[string]attempt{}, listed: map[string]string{}}
	outcomes := map[string]int{}
	for _, a := range readJSON[attempt](t, dir, "attempts") {
		if _, isRepeated := b.first[a.Key]; !isRepeated {
			b.first[a.Key] = a
		}
		b.last[a.Key] = a
		outcomes[a.Outcome]++
	}
	t.Logf("attempts: %v", outcomes)
	for _, row := range readJSON[struct{ Key, State string }](t, dir, "reconciled") {
		b.listed[row.Key] = row.State
	}
	b.ledger = readJSON[map[string]string](t, dir, "ledger")[0]
	b.sourceSize = readJSON[struct{ Entries uint64 }](t, dir, "source")[0].Entries
	if b.sourceSize == 0 {
		t.Fatal("scribe fsck reports no entries in the source of the restore")
	}
	offers, err := os.ReadFile(filepath.Join(dir, "offers"))
	testkit.NoError(t, err)
	b.offers = strings.Fields(string(offers))
	return b
}

// checkPayments compares what the payer was told about each payment with the final ledger.
func (b *books) checkPayments(t *testing.T) {
	const (
		kept     = "in the ledger"
		listed   = "only listed by reconcile"
		tooNew   = "newer than the restore's source"
		withheld = "not sent"
	)
	fates := map[string]int{}
	for key, a := range b.last {
		_, isInLedger := b.ledger[key]
		switch {
		case a.Outcome == "unknown":
			t.Errorf("the payer has not settled %+v", a)
		case a.Outcome != "acknowledged":
			fates[a.Outcome]++
			if isInLedger {
				t.Errorf("the ledger has %+v", a)
			}
		case isInLedger:
			fates[kept]++
		case a.isBeforeRecovery() && b.listed[key] != "":
			fates[listed]++
			if b.listed[key] == "reconciled" {
				t.Errorf("the ledger lacks %+v, which reconcile has appended", a)
			}
		case a.Phase == phaseRecovered && a.Seq >= b.sourceSize:
			fates[tooNew]++
		default:
			t.Errorf("%+v has vanished; the source has %d entries", a, b.sourceSize)
		}
	}
	t.Logf("payments: %v", fates)
	for _, fate := range []string{kept, listed, tooNew, withheld} {
		if fates[fate] == 0 {
			t.Errorf("the drill has missed a case: no payment is %s", fate)
		}
	}
}

// checkOldMembers checks that the old members have neither acknowledged nor stored a payment that
// began after the recovery. Reconcile lists every write that only they have.
func (b *books) checkOldMembers(t *testing.T) {
	states := map[string]int{}
	for key, state := range b.listed {
		first, isPayment := b.first[key]
		if isPayment {
			states[state]++
		}
		if key == offeredKey || (isPayment && !first.isBeforeRecovery()) {
			t.Errorf("an old member has stored %s after the recovery", key)
		}
	}
	const unavailable, unknownOutcome = "6", "7"
	for _, status := range b.offers {
		if status != unavailable && status != unknownOutcome {
			t.Errorf("a payment to the old members has exited with %s after the recovery", status)
		}
	}
	t.Logf("payments that reconcile has listed: %v; payments offered to only the old members: %d", states, len(b.offers))
}

// checkBalances checks that each balance is the result of exactly the ledger's payments, each applied
// once. The balances then also add up to the opening balances.
func (b *books) checkBalances(t *testing.T) {
	changes := map[string]int{}
	for key, value := range b.ledger {
		if !strings.HasPrefix(key, paymentPrefix) {
			continue
		}
		var payment struct {
			From, To string
			Amount   int
		}
		testkit.NoError(t, json.Unmarshal([]byte(value), &payment))
		changes[payment.From] -= payment.Amount
		changes[payment.To] += payment.Amount
	}
	for n := range accounts {
		account := accountPrefix + strconv.Itoa(n)
		want := openingBalance + changes[account]
		if want < 0 || b.ledger[account] != strconv.Itoa(want) {
			t.Errorf("%s has %q, and its payments result in %d", account, b.ledger[account], want)
		}
	}
}
