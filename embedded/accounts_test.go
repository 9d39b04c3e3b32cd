package embedded

import (
	"errors"
	"math/big"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func wantViolation(t *testing.T, err error, rule, key string) {
	t.Helper()
	e, isRejection := errors.AsType[*client.Error](err)
	if !isRejection || e.Code != client.CodeRuleViolated || e.Rule != rule || e.Key != key {
		t.Errorf("got %v, want the rule %s for %q", err, rule, key)
	}
}

func bookOf(records, accounts string) client.AccountRules {
	return client.AccountRules{Records: records, Accounts: []client.AccountLine{{Prefix: accounts, Unit: "EUR", Min: "0"}}}
}

func TestRulesTermsAndHoldsSurviveReopening(t *testing.T) {
	ctx, dir := t.Context(), t.TempDir()
	c := mustOpen(t, dir)
	put(t, c, "w/ann", "100")
	_, err := c.SetAccountRules(ctx, bookOf("t/", "w/"))
	testkit.NoError(t, err)

	reserve := func(key string, amount int64, wantReason client.Code) {
		t.Helper()
		result, err := c.Reserve(ctx, client.Reservation{Key: key, Debit: client.TransferAdd{Key: "w/ann", Amount: big.NewInt(-amount)}, Timeout: time.Hour})
		if err != nil || result.Reason.Code != wantReason {
			t.Errorf("%s: got %+v and %v, want the reason %q", key, result, err, wantReason)
		}
	}
	reserve("t/excess", 101, client.CodeBoundViolated)
	reserve("t/1", 50, "")
	_, err = c.FreezeAccount(ctx, "w/ann")
	testkit.NoError(t, err)
	wantValue(t, c, "w/ann+held", "50")
	testkit.NoError(t, c.Close())

	c = mustOpen(t, dir)
	_, err = c.Put(ctx, "w/ann", []byte("1000"), client.PutOptions{})
	wantViolation(t, err, "transfers_only", "w/ann")
	reserve("t/frozen", 1, client.CodeAccountFrozen)

	_, err = c.Capture(ctx, client.Transfer{Key: "t/1", Adds: []client.TransferAdd{{Key: "w/shop", Amount: big.NewInt(30)}}})
	testkit.NoError(t, err)
	wantValue(t, c, "w/ann", "70")
	wantValue(t, c, "w/ann+held", "0")
	wantValue(t, c, "w/shop", "30")
}

func TestBookCannotOverlapExtracts(t *testing.T) {
	c := mustOpen(t, t.TempDir())
	for _, prefix := range []string{"~scribe-extract/", "~scribe-extract/a", "~scribe-ex"} {
		for _, book := range []client.AccountRules{bookOf("t/", prefix), bookOf(prefix, "w/")} {
			_, err := c.SetAccountRules(t.Context(), book)
			wantViolation(t, err, "overlap", prefix)
		}
	}

	_, err := c.SetAccountRules(t.Context(), bookOf("t/", "~scribe-extracts/"))
	testkit.NoError(t, err)
}
