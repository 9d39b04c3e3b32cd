package client_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

type holdVectors struct {
	Rules    client.AccountRules
	Opening  []transfer.Add
	Key      string
	Balances []string
	Calls    map[string]holdCall
	Orders   [][][3]json.RawMessage
}

type holdCall struct {
	Action  string
	Timeout time.Duration // in seconds
	Adds    []transfer.Add
	Step    string
	transfer.HoldOptions
	transfer.SweepRequest
}

func loadHoldVectors(t *testing.T, name string) holdVectors { return loadOrders(t, "holds", name) }

func loadOrders(t *testing.T, file, name string) (v holdVectors) {
	text, err := os.ReadFile("../sdk/testdata/" + file + ".json")
	testkit.NoError(t, err)
	testkit.NoError(t, json.Unmarshal([]byte(strings.ReplaceAll(string(text), "{n}", name)), &v))
	return v
}

// startBook returns a node with the book of the vectors, and options that verify its responses.
func startBook(t *testing.T, o nodetest.ServerOptions) (*nodetest.Server, client.Options) {
	server := nodetest.Start(t, o)
	testkit.NoError(t, server.Node.ConfirmUpgrade(t.Context()))
	_, err := server.Client.SetAccountRules(t.Context(), loadHoldVectors(t, "").Rules)
	testkit.NoError(t, err)

	keys, err := server.Client.FetchVerifiers(t.Context())
	testkit.NoError(t, err)
	return server, client.Options{Verifiers: keys}
}

// optionalNumber returns nil for an empty text.
func optionalNumber(text string) *big.Int {
	n, _ := new(big.Int).SetString(text, 10)
	return n
}

func toTransferAdds(recorded []transfer.Add) (adds []client.TransferAdd) {
	for _, add := range recorded {
		adds = append(adds, client.TransferAdd{Key: add.Key, Amount: add.Change(), Min: optionalNumber(add.Min), Max: optionalNumber(add.Max)})
	}
	return adds
}

func describeHoldResult(r client.TransferResult, err error) string {
	rejection, isRejection := errors.AsType[*client.Error](err)
	switch {
	case errors.As(err, new(*client.OutcomeUnknownError)):
		return err.Error()
	case errors.Is(err, client.ErrHoldNotFound):
		return "hold_not_found"
	case errors.Is(err, client.ErrHoldExceeded):
		return "hold_exceeded"
	case errors.Is(err, client.ErrHoldNotDue):
		return "hold_not_due"
	case isRejection:
		return strings.TrimSpace(string(rejection.Code) + " " + rejection.Rule)
	case err != nil:
		return err.Error()
	case r.Reason.Code != "":
		return fmt.Sprint(r.Outcome, ":", r.Reason.Code)
	case r.Swept != nil:
		return fmt.Sprint(r.Outcome, ":", r.Swept)
	}
	return string(r.Outcome)
}

func (h holdCall) perform(t *testing.T, c *client.Client, key string) (result client.TransferResult, err error) {
	adds := toTransferAdds(h.Adds)
	switch h.Action {
	case transfer.Reserve:
		return c.Reserve(t.Context(), client.Reservation{Key: key, Debit: adds[0], Timeout: h.Timeout * time.Second})
	case transfer.Capture:
		return c.Capture(t.Context(), client.Transfer{Key: key, Adds: adds, Hold: &client.HoldStep{Step: h.Step, Exceed: h.Exceeds, Force: h.Forces}})
	case transfer.Increase:
		if !h.Forces {
			return c.Increase(t.Context(), key, h.Step, optionalNumber(h.Amount))
		}
		step := client.HoldStep{Action: client.HoldIncrease, Step: h.Step, Amount: optionalNumber(h.Amount), Force: true}
		return c.SubmitTransfer(t.Context(), client.Transfer{Key: key, Hold: &step})
	case "sweep":
		return c.SubmitTransfer(t.Context(), client.Transfer{Key: key, Sweep: &client.Sweep{From: h.From, To: h.To, UpTo: optionalNumber(h.UpTo)}})
	case transfer.Void:
		return c.Void(t.Context(), key)
	}
	return c.ExpireHold(t.Context(), key)
}

func (v *holdVectors) open(t *testing.T, c *client.Client) {
	_, err := c.SubmitTransfer(t.Context(), client.Transfer{Key: v.Key + "-opening", Adds: toTransferAdds(v.Opening)})
	testkit.NoError(t, err)
}

func (v *holdVectors) readBalances(t *testing.T, c *client.Client) string {
	read, err := c.GetMany(t.Context(), v.Balances, client.GetOptions{})
	testkit.NoError(t, err)

	balances := []string{"0", "0", "0"}
	for i, value := range read.Values {
		if value != nil {
			balances[i] = string(value.Data)
		}
	}
	return "[" + strings.Join(balances, ",") + "]"
}

func TestHoldOrdersOnANode(t *testing.T) { checkOrders(t, "holds") }

func TestSweepOrdersOnANode(t *testing.T) { checkOrders(t, "sweeps") }

func checkOrders(t *testing.T, file string) {
	synctest.Test(t, func(t *testing.T) {
		server, verifying := startBook(t, nodetest.ServerOptions{UsesPipes: true})
		for kind, c := range map[string]*client.Client{"plain": server.Client, "verifying": server.Connect(verifying)} {
			for i, order := range loadOrders(t, file, "").Orders {
				v := loadOrders(t, file, fmt.Sprint(kind, i))
				v.open(t, c)

				for n, step := range order {
					name, want := strings.Trim(string(step[0]), `"`), strings.Trim(string(step[1]), `"`)
					if name == "expire" && want == "applied" {
						time.Sleep(2 * time.Second)
					}
					result, err := v.Calls[name].perform(t, c, v.Key)
					got, balances := describeHoldResult(result, err), v.readBalances(t, server.Client)
					if got != want || balances != string(step[2]) {
						t.Fatalf("%s, order %d, step %d, %s: got %s and %s, want %s and %s", kind, i, n, name, got, balances, want, step[2])
					}

					// The earlier capture has kept no bound of this call.
					breaksOwnBound := name == "capture_bounded" && want == "applied_before"
					isProven := result.Proven.Guarantee == client.Current && result.AmountsUnproven == breaksOwnBound
					if kind == "verifying" && err == nil && !isProven {
						t.Errorf("order %d, step %d: %+v is not proven", i, n, result)
					}
				}
			}
		}
	})
}

func TestHoldWithASubjectIsRedeliveredAfterItsErasure(t *testing.T) {
	server, verifying := startBook(t, nodetest.ServerOptions{KeyStore: objstore.NewMem(objstore.MemOptions{})})
	c, v := server.Connect(verifying), loadHoldVectors(t, "1")
	v.open(t, c)
	deliver := func(data, want string) {
		t.Helper()
		debit := toTransferAdds(v.Calls["reserve"].Adds)[0]
		reserved := describeHoldResult(c.Reserve(t.Context(), client.Reservation{Key: v.Key, Debit: debit, Timeout: time.Hour, Data: data, Subject: "ann"}))
		payments := toTransferAdds(v.Calls["capture_part"].Adds)
		captured := describeHoldResult(c.Capture(t.Context(), client.Transfer{Key: v.Key, Adds: payments, Data: data, Subject: "ann"}))
		if reserved != want || strings.TrimSuffix(captured, ":hold_captured") != want {
			t.Errorf("got %s and %s, want %s", reserved, captured, want)
		}
	}

	deliver("note", "applied")
	deliver("note", "applied_before")
	deliver("other", "conflict")
	_, err := c.Erase(t.Context(), client.Subject{Name: "ann"})
	testkit.NoError(t, err)
	deliver("other", "applied_before")
}

func TestHoldExpiresByTwoClocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, verifying := startBook(t, nodetest.ServerOptions{UsesPipes: true})
		var ownLead time.Duration
		verifying.Now = func() time.Time { return time.Now().Add(ownLead) }
		c, v := server.Connect(verifying), loadHoldVectors(t, "1")
		v.open(t, c)
		expire := func(lead time.Duration, want string) {
			t.Helper()
			ownLead = lead
			if got := describeHoldResult(c.ExpireHold(t.Context(), v.Key)); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		}

		expire(0, "hold_not_found")
		_, err := c.Reserve(t.Context(), client.Reservation{Key: v.Key, Debit: toTransferAdds(v.Calls["reserve"].Adds)[0], Timeout: 1500 * time.Millisecond})
		testkit.NoError(t, err)
		time.Sleep(1900 * time.Millisecond) // The timeout was rounded up.
		expire(time.Hour, "hold_not_due")
		time.Sleep(2 * time.Second)
		expire(-time.Hour, "hold_not_due")
		expire(0, "applied")
		expire(0, "applied_before")
	})
}

func TestRuleViolationIsDefinite(t *testing.T) {
	server, verifying := startBook(t, nodetest.ServerOptions{})
	for name, c := range map[string]*client.Client{"plain": server.Client, "verifying": server.Connect(verifying)} {
		check := func(err error, rule, key string) {
			t.Helper()
			rejection, isRejection := errors.AsType[*client.Error](err)
			if !isRejection || errors.As(err, new(*client.OutcomeUnknownError)) || rejection.Rule != rule || rejection.Key != key {
				t.Errorf("%s: got %v, want the rule %s at %s", name, err, rule, key)
			}
		}
		pay := func(id, from string) client.Transfer {
			return client.Transfer{Key: "transfers/" + name + id,
				Adds: []client.TransferAdd{{Key: from, Amount: big.NewInt(-1)}, {Key: "wallets/shop", Amount: big.NewInt(1)}}}
		}

		_, err := c.SubmitTransfer(t.Context(), pay("1", "outside"))
		check(err, "unit", "outside")

		// The id of the rejected transfer is still open.
		results, err := c.SubmitTransfers(t.Context(), []client.Transfer{pay("2", "outside"), pay("1", "wallets/bank")})
		testkit.NoError(t, err)
		check(results[0].Err, "unit", "outside")
		if results[1].Outcome != client.TransferApplied {
			t.Errorf("%s: the next transfer of the list has %+v", name, results[1])
		}

		_, err = c.Reserve(t.Context(), client.Reservation{Key: "outside", Debit: client.TransferAdd{Key: "a", Amount: big.NewInt(-1)}, Timeout: time.Hour})
		check(err, "book_required", "outside")
		_, err = c.Void(t.Context(), "outside")
		check(err, "book_required", "outside")

		var written client.Written
		w := c.NewWriter(func(result client.Written) error {
			written = result
			return nil
		})
		testkit.NoError(t, w.Write(t.Context(), client.BatchOp{Op: client.OpPut, Key: "wallets/ann", Value: []byte("1")}))
		testkit.NoError(t, w.Flush(t.Context()))
		check(written.Err, "transfers_only", "wallets/ann")
	}
}
