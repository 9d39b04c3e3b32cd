package books

import (
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/payments/journal"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// TestClosingBalancesMustFollowFromTheChanges gives the checker the sums that it would have after a
// signed answer had omitted or invented a change.
func TestClosingBalancesMustFollowFromTheChanges(t *testing.T) {
	c := nodetest.Start(t, nodetest.ServerOptions{}).Client
	receipt, err := c.Put(t.Context(), "acct/ann", []byte("5"), client.PutOptions{})
	testkit.NoError(t, err)

	for name, tt := range map[string]struct {
		sums      map[string]int64
		isRefused bool
	}{
		"all changes":      {map[string]int64{"acct/ann": 5}, false},
		"omitted change":   {map[string]int64{"acct/ann": 4}, true},
		"omitted account":  {nil, true},
		"invented account": {map[string]int64{"acct/ann": 5, "acct/bob": 1}, true},
	} {
		k := newChecker(c, Options{}, nil, &scope{accountPrefixes: []string{"acct/"}}, new(TrialBalance))
		k.result.EndSeq = receipt.Seq + 1
		for key, sum := range tt.sums {
			k.journal.Accounts[key] = &journal.Account{Key: key}
			k.journal.Accounts[key].Closing.SetInt64(sum)
		}

		err := k.compareClosing(t.Context())
		if client.Refused(err) != tt.isRefused || (err != nil) != tt.isRefused {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
