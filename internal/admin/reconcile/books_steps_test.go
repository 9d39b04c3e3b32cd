package reconcile

import (
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

// loseSteps leaves the hold t/1 open with 21, and sweeps the shop.
func loseSteps(twin *fork) {
	results, err := twin.user.SubmitTransfers(twin.Context(), []client.Transfer{
		{Key: "t/1", Hold: &client.HoldStep{Action: client.HoldReserve, Timeout: time.Minute}, Adds: []client.TransferAdd{{Key: "w/ann", Amount: big.NewInt(-20)}}},
		{Key: "t/1", Hold: &client.HoldStep{Action: client.HoldIncrease, Step: "i", Amount: big.NewInt(6)}},
		{Key: "t/1", Hold: &client.HoldStep{Action: client.HoldCapture, Step: "a"}, Adds: []client.TransferAdd{{Key: "w/shop", Amount: big.NewInt(5)}}},
		{Key: "t/2", Sweep: &client.Sweep{From: "w/shop", To: "w/cy"}},
	})
	twin.must(err)
	for _, result := range results {
		twin.must(result.Err)
	}
}

func TestLostStepsAreAppendedWithTheirTally(t *testing.T) {
	f, twin := newBookFork(t, loseSteps)
	if states, _ := f.appendAll(); states+" " != strings.Repeat("appended ", 6) {
		t.Errorf("the records and the tallies are %s", states)
	}
	if got, want := f.listAccounts(), twin.listAccounts(); !slices.Equal(got, want) {
		t.Errorf("the accounts are %q, want %q", got, want)
	}

	result, err := f.user.Void(t.Context(), "t/1")
	if err != nil || result.Receipt.Balances != "0 45" {
		t.Errorf("the void has %+v, %v", result, err)
	}
}

func TestLostStepsKeepTheirIDsAfterAConflict(t *testing.T) {
	f, _ := newBookFork(t, loseSteps)
	f.pay("t/since", "w/bank", "w/ann", nil)

	const want = `{"key":"t/1","hold":{"action":"reserve","timeout":"60"},"adds":[{"key":"w/ann","amount":"-20"}]}
{"key":"t/1","hold":{"action":"increase","step":"i","amount":"6"},"adds":[]}
{"key":"t/1","hold":{"action":"capture","step":"a"},"adds":[{"key":"w/shop","amount":"5"}]}
{"key":"t/2","adds":[{"key":"w/shop","amount":"-5","min":"0","if_exists":true},{"key":"w/cy","amount":"5"}]}`
	if _, got := f.appendAll(); got != want {
		t.Errorf("the transfers are\n%s\nwant\n%s", got, want)
	}
}
