package client_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

const (
	bankAccount, annAccount, shopAccount = "wallets/bank", "wallets/ann", "wallets/shop"
	transfersPath                        = "/v1/transfers"
)

func newPayment(id, from, to string, amount int64) client.Transfer {
	return client.Transfer{Key: "transfers/" + id,
		Adds: []client.TransferAdd{{Key: from, Amount: big.NewInt(-amount)}, {Key: to, Amount: big.NewInt(amount)}}}
}

func newHoldStep(id string, action client.HoldAction, account string, amount int64) client.Transfer {
	step := client.Transfer{Key: "transfers/" + id, Hold: &client.HoldStep{Action: action}}
	if action == client.HoldReserve {
		step.Hold.Timeout = time.Hour
	}
	if account != "" {
		step.Adds = []client.TransferAdd{{Key: account, Amount: big.NewInt(amount)}}
	}
	return step
}

// describeTransfer is describeHoldResult with the details of a bound, and a short form of an unknown outcome.
func describeTransfer(r client.TransferResult) string {
	switch {
	case errors.As(r.Err, new(*client.OutcomeUnknownError)):
		return "unknown"
	case r.Reason.Bound != nil:
		return fmt.Sprintf("declined:%v by %s", r.Reason.Bound, r.Reason.Source)
	}
	return describeHoldResult(r, r.Err)
}

func wantTransfer(t *testing.T, c *client.Client, transfer client.Transfer, want string) client.TransferResult {
	t.Helper()
	result, _ := c.SubmitTransfer(t.Context(), transfer) // The result has the error too.
	if got := describeTransfer(result); got != want {
		t.Errorf("%s: got %s (%v), want %s", transfer.Key, got, result.Err, want)
	}
	return result
}

func wantList(t *testing.T, c *client.Client, list client.TransferList, want ...string) {
	t.Helper()
	results, err := c.SubmitTransferList(t.Context(), list)
	testkit.NoError(t, err)
	for i, result := range results {
		if got := describeTransfer(result); got != want[i] {
			t.Errorf("transfer %d: got %s (%v), want %s", i, got, result.Err, want[i])
		}
	}
}

// A relay is a transport that gets each request with its body.
type relay func(r *http.Request, body []byte) (*http.Response, error)

func (send relay) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Body == nil {
		return send(r, nil)
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	return send(withBody(r, body), body)
}

func withBody(r *http.Request, body []byte) *http.Request {
	r = r.Clone(r.Context())
	r.Body, r.ContentLength, r.GetBody = io.NopCloser(bytes.NewReader(body)), int64(len(body)), nil
	return r
}

func connectThrough(server *nodetest.Server, o client.Options, send relay) *client.Client {
	o.HTTPClient = &http.Client{Transport: send}
	return server.Connect(o)
}

// withEachPayer runs f with the options of each kind of client, for a book in which Ann has 100.
func withEachPayer(t *testing.T, f func(*testing.T, *nodetest.Server, client.Options)) {
	for _, kind := range []string{"plain", "state proofs", "signed answers"} {
		t.Run(kind, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server, o := startBook(t, nodetest.ServerOptions{UsesPipes: true, KeyStore: objstore.NewMem(objstore.MemOptions{})})
				wantTransfer(t, server.Client, newPayment("opening", bankAccount, annAccount, 100), "applied")
				o.SignedAnswers = kind == "signed answers"
				if kind == "plain" {
					o.Verifiers = nil
				}
				f(t, server, o)
			})
		})
	}
}

func TestEachOutcomeTakesOneRequest(t *testing.T) {
	withEachPayer(t, func(t *testing.T, server *nodetest.Server, o client.Options) {
		var paths []string
		c := connectThrough(server, o, func(r *http.Request, _ []byte) (*http.Response, error) {
			paths = append(paths, r.URL.Path)
			return server.Transport.RoundTrip(r)
		})
		wantTransfer(t, c, newPayment("first", annAccount, shopAccount, 1), "applied") // A new client first checks the node.

		personal := newPayment("personal", annAccount, shopAccount, 1)
		personal.Data, personal.Subject = "note", "ann"
		twice := newPayment("twice", annAccount, shopAccount, 50)
		twice.Adds = slices.Repeat(twice.Adds, 2)
		for _, step := range []struct {
			transfer client.Transfer
			want     string
		}{
			{newPayment("paid", annAccount, shopAccount, 10), "applied"},
			{personal, "applied"},
			{newPayment("excess", annAccount, shopAccount, 1000), "declined:0 by rules"},
			{twice, "declined:0 by rules"},
			{newHoldStep("hold", client.HoldReserve, annAccount, -50), "applied"},
			{newHoldStep("hold", client.HoldCapture, shopAccount, 30), "applied"},
			{newHoldStep("early", client.HoldVoid, "", 0), "declined:voided"},
		} {
			paths = nil
			result := wantTransfer(t, c, step.transfer, step.want)
			isProven := result.Proven.Guarantee == client.Current
			if !slices.Equal(paths, []string{transfersPath}) || isProven != (o.Verifiers != nil) {
				t.Errorf("%s: requested %v, and has proven %+v", step.transfer.Key, paths, result.Proven)
			}
		}
	})
}

func TestListMixesTransfersAndHolds(t *testing.T) {
	withEachPayer(t, func(t *testing.T, server *nodetest.Server, o client.Options) {
		void := newHoldStep("voided", client.HoldVoid, "", 0)
		void.Data = "cancelled"
		wantList(t, server.Connect(o), client.TransferList{Transfers: []client.Transfer{
			newHoldStep("voided", client.HoldReserve, annAccount, -100),
			newPayment("1", annAccount, shopAccount, 1),
			void,
			newHoldStep("captured", client.HoldReserve, annAccount, -100),
			newHoldStep("captured", client.HoldCapture, shopAccount, 30),
			newHoldStep("captured", client.HoldVoid, "", 0),
			newPayment("2", annAccount, shopAccount, 70),
			newPayment("2", annAccount, shopAccount, 70),
			newHoldStep("missing", client.HoldCapture, shopAccount, 1),
		}}, "applied", "declined:0 by rules", "applied", "applied", "applied", "conflict:hold_captured", "applied", "applied_before", "hold_not_found")

		stored, err := server.Client.Get(t.Context(), "transfers/voided+close", client.GetOptions{})
		if err != nil || !bytes.Contains(stored.Data, []byte(`"data":"cancelled"`)) {
			t.Errorf("the void has stored %+v, %v", stored, err)
		}
	})
}

func TestUndecidedAccountsOutlastARequest(t *testing.T) {
	withEachPayer(t, func(t *testing.T, server *nodetest.Server, o client.Options) {
		for _, skipRejected := range []bool{false, true} {
			prefix := fmt.Sprint(skipRejected, "/")
			list := client.TransferList{SkipRejected: skipRejected, Transfers: []client.Transfer{newPayment(prefix+"in", "outside", annAccount, 500)}}
			want := []string{"rule_violated unit"}
			for i := range 256 {
				list.Transfers = append(list.Transfers, newPayment(fmt.Sprint(prefix, i), bankAccount, shopAccount, 1))
				want = append(want, "applied")
			}

			list.Transfers = append(list.Transfers, newPayment(prefix+"out", annAccount, shopAccount, 500))
			want = append(want, map[bool]string{false: "earlier_undecided", true: "declined:0 by rules"}[skipRejected])
			wantList(t, server.Connect(o), list, want...)
		}
	})
}

func TestProblemAfterAResendIsUnknown(t *testing.T) {
	withEachPayer(t, func(t *testing.T, server *nodetest.Server, o client.Options) {
		var losesNext bool
		c := connectThrough(server, o, func(r *http.Request, _ []byte) (*http.Response, error) {
			if r.URL.Path == transfersPath && losesNext {
				losesNext = false
				return nil, io.ErrUnexpectedEOF
			}
			return server.Transport.RoundTrip(r)
		})

		capture := newHoldStep("missing", client.HoldCapture, shopAccount, 1)
		for isLost, want := range map[bool]string{false: "hold_not_found", true: "unknown"} {
			losesNext = isLost
			wantTransfer(t, c, capture, want)
			losesNext = isLost
			list := []client.Transfer{capture, newPayment(want, annAccount, shopAccount, 1)}
			wantList(t, c, client.TransferList{Transfers: list}, want, "applied")
		}
	})
}

func TestConcurrentTransfersShareRequests(t *testing.T) {
	withEachPayer(t, func(t *testing.T, server *nodetest.Server, o client.Options) {
		var requests atomic.Int32
		c := connectThrough(server, o, func(r *http.Request, _ []byte) (*http.Response, error) {
			if r.URL.Path == transfersPath {
				requests.Add(1)
				time.Sleep(time.Millisecond)
			}
			return server.Transport.RoundTrip(r)
		})

		// The rejected calls name the account that declines others, and must not affect those.
		const calls = 90
		var callers sync.WaitGroup
		for i := range calls {
			callers.Go(func() {
				id := fmt.Sprint(i)
				switch i % 3 {
				case 0:
					wantTransfer(t, c, newPayment(id, annAccount, shopAccount, 1), "applied")
				case 1:
					wantTransfer(t, c, newPayment(id, "outside", annAccount, 500), "rule_violated unit")
				default:
					wantTransfer(t, c, newPayment(id, annAccount, shopAccount, 500), "declined:0 by rules")
				}
			})
		}
		callers.Wait()
		if requests.Load() > calls/10 {
			t.Errorf("%d calls have taken %d requests", calls, requests.Load())
		}
	})
}

func TestTermsOfAnAccount(t *testing.T) {
	withEachPayer(t, func(t *testing.T, server *nodetest.Server, o client.Options) {
		ctx, c := t.Context(), server.Connect(o)
		wantAccount := func(account client.Account, err error) func(string) {
			return func(want string) {
				t.Helper()
				testkit.NoError(t, err)
				stored, err := c.Get(ctx, annAccount, client.GetOptions{})
				testkit.NoError(t, err)

				isProven := account.Proven.Guarantee == client.Current
				isStored := stored.Seq == account.Seq && client.TermsOf(stored.ContentType) == account.Terms
				if got := fmt.Sprint(account.Balance, account.Terms); got != want || !isStored || isProven != (o.Verifiers != nil) {
					t.Errorf("got %+v with %+v, want %s", account, stored, want)
				}
			}
		}

		wantAccount(c.LimitAccount(ctx, annAccount, client.AccountLimits{Min: "-50", Max: "200"}))("100 {-50 200 open}")
		wantTransfer(t, c, newPayment("low", annAccount, shopAccount, 151), "declined:-50 by terms")
		wantTransfer(t, c, newPayment("high", bankAccount, annAccount, 101), "declined:200 by terms")
		wantTransfer(t, c, newPayment("overdraft", annAccount, shopAccount, 150), "applied")
		if result := wantTransfer(t, c, newPayment("overdraft", annAccount, shopAccount, 150), "applied_before"); result.AmountsUnproven {
			t.Error("the amounts of an account with terms are unproven")
		}

		wantAccount(c.FreezeAccount(ctx, annAccount))("-50 {-50 200 frozen}")
		wantAccount(c.LimitAccount(ctx, annAccount, client.AccountLimits{Max: "rules"}))("-50 {-50  frozen}")
		wantTransfer(t, c, newPayment("frozen", annAccount, shopAccount, 1), "declined:account_frozen")
		seizure := newPayment("seizure", annAccount, shopAccount, 1)
		seizure.Adds[0].Force = true
		wantTransfer(t, c, seizure, "applied")
		wantAccount(c.UnfreezeAccount(ctx, annAccount))("-51 {-50  open}")

		if _, err := c.CloseAccount(ctx, annAccount); !client.IsCode(err, client.CodeRuleViolated) {
			t.Errorf("closing an overdrawn account: %v", err)
		}
		wantTransfer(t, c, newPayment("repaid", bankAccount, annAccount, 51), "applied")
		wantAccount(c.CloseAccount(ctx, annAccount))("0 {-50  closed}")
		wantTransfer(t, c, newPayment("closed", bankAccount, annAccount, 1), "declined:account_closed")
		if _, err := c.UnfreezeAccount(ctx, annAccount); !client.IsCode(err, client.CodeAccountClosed) {
			t.Errorf("unfreezing a closed account: %v", err)
		}
		wantAccount(c.ReopenAccount(ctx, annAccount))("0 {-50  open}")

		if _, err := c.FreezeAccount(ctx, "wallets/nobody"); !client.IsCode(err, client.CodeKeyNotFound) {
			t.Errorf("freezing a missing account: %v", err)
		}
		if _, err := c.LimitAccount(ctx, annAccount, client.AccountLimits{}); err == nil || errors.As(err, new(*client.Error)) {
			t.Errorf("an empty change: %v", err)
		}
	})
}

func TestOtherCallsReadAccountsWithTerms(t *testing.T) {
	withEachPayer(t, func(t *testing.T, server *nodetest.Server, o client.Options) {
		ctx, c := t.Context(), server.Connect(o)
		account, err := c.LimitAccount(ctx, annAccount, client.AccountLimits{Min: "-50"})
		testkit.NoError(t, err)
		wantTransfer(t, c, newPayment("paid", annAccount, shopAccount, 120), "applied")

		var lines []string
		for line, err := range c.Statement(ctx, annAccount, client.StatementOptions{}) {
			testkit.NoError(t, err)
			lines = append(lines, fmt.Sprint(line.Amount, " ", line.TransferKey))
		}
		if got := strings.Join(lines, ","); got != "-120 transfers/paid,0 ,100 transfers/opening" {
			t.Errorf("the statement is %s", got)
		}

		_, _, err = c.Add(ctx, annAccount, new(big.Int), client.AddOptions{})
		testkit.NoError(t, err)
		err = c.Transact(ctx, func(tx *client.Tx) error {
			testkit.NoError(t, tx.Add(annAccount, new(big.Int), client.TxAddOptions{}))
			values, err := tx.GetMany(annAccount)
			if err == nil && client.TermsOf(values[0].ContentType) != account.Terms {
				t.Errorf("a transaction reads the content type %s", values[0].ContentType)
			}
			return err
		})
		testkit.NoError(t, err)
	})
}

func TestAlteredTermsAreRefused(t *testing.T) {
	server, o := startBook(t, nodetest.ServerOptions{})
	for i, altered := range []string{`{"state":"open"}`, `{"state":"frozen","min":"none"}`, `{"min":"5"}`} {
		key := fmt.Sprint("wallets/", i)
		wantTransfer(t, server.Client, newPayment(fmt.Sprint(i), bankAccount, key, 1), "applied")
		c := connectThrough(server, o, func(r *http.Request, _ []byte) (*http.Response, error) {
			if r.Method == http.MethodPatch {
				r = withBody(r, []byte(altered))
			}
			return server.Transport.RoundTrip(r)
		})

		_, err := c.FreezeAccount(t.Context(), key)
		if !client.Refused(err) || !errors.As(err, new(*client.OutcomeUnknownError)) {
			t.Errorf("%s: got %v", altered, err)
		}
	}
}

func TestRulesKeepTheirListsAndCheckTheirVersion(t *testing.T) {
	server, _ := startBook(t, nodetest.ServerOptions{})
	set := func(rules client.AccountRules, want string) client.AccountRules {
		t.Helper()
		_, err := server.Client.SetAccountRules(t.Context(), rules)
		testkit.NoError(t, err)
		books, err := server.Client.Books(t.Context())
		testkit.NoError(t, err)

		stored := books.Rules[0]
		if got := fmt.Sprint(stored.DecidedBy, stored.TermsBy, stored.ForceBy); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		return stored
	}

	rules := loadHoldVectors(t, "").Rules
	rules.TermsBy, rules.ForceBy = []string{"risk"}, []string{"court"}
	outdated := set(rules, "node[risk] [court]")
	rules.TermsBy, rules.ForceBy = nil, []string{}
	set(rules, "node[risk] []")

	_, err := server.Client.SetAccountRules(t.Context(), outdated)
	if e, ok := errors.AsType[*client.Error](err); !ok || e.Rule != "version" {
		t.Errorf("outdated rules: %v", err)
	}
}

func TestListDoesNotWaitForTheKeyStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var isDown atomic.Bool
		keyStore := objstore.NewMem(objstore.MemOptions{Faults: func(objstore.Request) (f objstore.Fault) {
			if isDown.Load() {
				f.Kind = objstore.Overloaded
			}
			return f
		}})
		server, o := startBook(t, nodetest.ServerOptions{UsesPipes: true, KeyStore: keyStore})
		requests := 0
		c := connectThrough(server, o, func(r *http.Request, _ []byte) (*http.Response, error) {
			if r.URL.Path == transfersPath {
				requests++
			}
			return server.Transport.RoundTrip(r)
		})

		var list client.TransferList
		for i, subject := range []string{"ann", "", "bob", ""} {
			payment := newPayment(fmt.Sprint(i), bankAccount, shopAccount, 1)
			payment.Subject = subject
			list.Transfers = append(list.Transfers, payment)
		}
		isDown.Store(true)
		wantList(t, c, list, "key_store_unavailable", "applied", "key_store_unavailable", "applied")
		if requests != 1 {
			t.Errorf("the list has taken %d requests", requests)
		}
		isDown.Store(false)
	})
}
