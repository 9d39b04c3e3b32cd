package httpapi_test

import (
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

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// toShop returns a transfer from t/ann, who cannot be overdrawn, to t/shop.
func toShop(id string, cents int64) client.Transfer {
	return client.Transfer{Key: "t/transfers/" + id, Data: map[string]string{"id": id}, Adds: []client.TransferAdd{
		{Key: "t/ann", Amount: big.NewInt(-cents), Min: new(big.Int), IfExists: true},
		{Key: "t/shop", Amount: big.NewInt(cents)},
	}}
}

func topUp(t *testing.T, c *client.Client, cents int64) {
	t.Helper()
	_, _, err := c.Add(t.Context(), "t/ann", big.NewInt(cents), client.AddOptions{})
	testkit.NoError(t, err)
}

func wantOutcome(t *testing.T, c *client.Client, transfer client.Transfer, want client.TransferOutcome) client.TransferResult {
	t.Helper()
	result, err := c.SubmitTransfer(t.Context(), transfer)
	if err != nil || result.Outcome != want {
		t.Fatalf("%s: got %s, %v, want %s", transfer.Key, result.Outcome, err, want)
	}
	if isProven := result.Proven.Guarantee == client.Current; isProven != (len(c.Verifiers()) > 0) {
		t.Errorf("%s: the outcome %s has the guarantee %q", transfer.Key, want, result.Proven.Guarantee)
	}
	return result
}

// withEachPayer runs f for the kinds of client that make payments. other has another access key.
func withEachPayer(t *testing.T, f func(t *testing.T, n *caller, o, other client.Options)) {
	const paymentsOnly = `,"tenant":"t","append_only":true,"allow_adds":true`
	for name, payer := range map[string]struct {
		scope    string
		verifies bool
	}{"unlimited": {"", true}, "append-only tenant": {paymentsOnly, true}, "unverified": {paymentsOnly, false}} {
		t.Run(name, func(t *testing.T) {
			root := startNode(t).as("root", "admin", "")
			o := client.Options{Key: root.as("app", "writer", payer.scope).secret}
			if payer.verifies {
				o.Verifiers = root.verifiers()
			}
			f(t, root, o, client.Options{Key: root.secret, Verifiers: root.verifiers()})
		})
	}
}

func TestTransferHasOneOutcome(t *testing.T) {
	withEachPayer(t, func(t *testing.T, n *caller, o, other client.Options) {
		c, second := n.connect(o, nil), n.connect(other, nil)
		wantDecline := func(c *client.Client, transfer client.Transfer, want string) {
			t.Helper()
			if got := fmt.Sprint(wantOutcome(t, c, transfer, client.TransferDeclined).Reason); got != want {
				t.Errorf("%s is declined with %s, want %s", transfer.Key, got, want)
			}
		}
		wantDecline(c, toShop("early", 1), "{key_not_found t/ann <nil> <nil> }")
		topUp(t, c, 100)
		applied := wantOutcome(t, c, toShop("1", 70), client.TransferApplied)
		if applied.Receipt.Balances != "30 70" || applied.Receipt.Committed != (o.Verifiers != nil) {
			t.Errorf("the receipt is %+v", applied.Receipt)
		}
		wantDecline(c, toShop("2", 70), "{bound_violated t/ann 30 0 request}")
		topUp(t, c, 100)

		for _, c := range []*client.Client{c, second} {
			if got := wantOutcome(t, c, toShop("1", 70), client.TransferAppliedBefore); got.Seq != applied.Seq {
				t.Errorf("the record is entry %d, want %d", got.Seq, applied.Seq)
			}
			wantDecline(c, toShop("early", 1), "{key_not_found t/ann <nil> <nil> }")
			wantDecline(c, toShop("2", 70), "{bound_violated t/ann 30 0 request}")
			wantOutcome(t, c, toShop("1", 71), client.TransferConflict)
			wantOutcome(t, c, toShop("2", 1), client.TransferConflict)
		}
		n.want(201, `PUT /v1/kv/t/transfers/old {"id":"old"}`)
		if got := wantOutcome(t, c, toShop("old", 1), client.TransferConflict); string(got.Existing.Data) != `{"id":"old"}` {
			t.Errorf("the existing value is %q", got.Existing.Data)
		}
		n.wantValue("t/ann", "130", "")
		n.wantValue("t/shop", "70", "")
	})
}

// A mistake in the data model is not a decline, so the transfer can succeed once it is corrected.
func TestTransferFromAValueThatIsNoBalance(t *testing.T) {
	withEachPayer(t, func(t *testing.T, n *caller, o, _ client.Options) {
		c := n.connect(o, nil)
		n.want(201, "PUT /v1/kv/t/ann text")
		if got, err := c.SubmitTransfer(t.Context(), toShop("1", 1)); !client.IsCode(err, client.CodeNotAnInteger, client.CodeForbidden) {
			t.Errorf("got %s, %v", got.Outcome, err)
		}
		n.want(404, "GET /v1/kv/t/transfers/1")
	})
}

func TestTransferOutlastsItsErasedData(t *testing.T) {
	withEachPayer(t, func(t *testing.T, n *caller, o, other client.Options) {
		c, admin := n.connect(o, nil), n.connect(other, nil)
		personal := func(id string, cents int64, note string) client.Transfer {
			transfer := toShop(id, cents)
			transfer.Data, transfer.Subject = note, "ann"
			return transfer
		}
		topUp(t, c, 100)
		wantOutcome(t, c, personal("1", 70, "for the clinic"), client.TransferApplied)
		wantOutcome(t, c, personal("2", 70, "for the clinic"), client.TransferDeclined)
		wantOutcome(t, admin, personal("1", 70, "for the clinic"), client.TransferAppliedBefore)
		wantOutcome(t, c, personal("1", 70, "for the circus"), client.TransferConflict)
		wantOutcome(t, c, toShop("1", 70), client.TransferConflict)
		n.want(200, "GET /v1/kv/t/transfers/1").has(`"amount":"-70"`).lacks("clinic")

		data, err := admin.Get(t.Context(), "t/transfers/2/data", client.GetOptions{})
		testkit.NoError(t, err)
		if string(data.Data) != `{"data":"for the clinic"}` {
			t.Errorf("the data's entry is %s", data.Data)
		}
		n.want(200, `POST /v1/admin/subjects/erase {"subject_id":"`+data.SubjectID+`"}`)
		keyStore := n.objects("")
		topUp(t, c, 100)
		wantOutcome(t, c, personal("1", 70, "for the clinic"), client.TransferAppliedBefore)
		wantOutcome(t, c, personal("2", 70, "for the clinic"), client.TransferDeclined)
		wantOutcome(t, c, personal("1", 71, "for the clinic"), client.TransferConflict)
		n.want(410, "GET /v1/kv/t/transfers/1/data")
		for _, name := range n.objects("") {
			if !slices.Contains(keyStore, name) && strings.Contains(name, data.SubjectID) {
				t.Errorf("a redelivery has created %s in the key store", name)
			}
		}
	})
}

// interceptTransfers returns a transport that passes each request for transfers to send.
func (c *caller) interceptTransfers(send transportFunc) transportFunc {
	return func(r *http.Request) (*http.Response, error) {
		if r.URL.Path != "/v1/transfers" {
			return c.http.Transport.RoundTrip(r)
		}
		return send(r)
	}
}

func wantUnknownTransfer(t *testing.T, c *client.Client, transfer client.Transfer) error {
	t.Helper()
	result, err := c.SubmitTransfer(t.Context(), transfer)
	unknown, isUnknown := errors.AsType[*client.OutcomeUnknownError](err)
	if !isUnknown || unknown.IdempotencyKey != "" || result.Outcome != client.TransferUnknown {
		t.Errorf("%s: got %s, %v, want an unknown outcome", transfer.Key, result.Outcome, err)
	}
	return err
}

func TestTransferIsInterrupted(t *testing.T) {
	withEachPayer(t, func(t *testing.T, n *caller, o, other client.Options) {
		c, forward := n.connect(other, nil), n.http.Transport.RoundTrip
		topUp(t, c, 10)

		retrying := o
		retrying.Rounds = 2
		loseResponses := func(count int) *client.Client {
			return n.connect(retrying, n.interceptTransfers(func(r *http.Request) (*http.Response, error) {
				response, err := forward(r)
				count--
				if err != nil || count < 0 {
					return response, err
				}
				response.Body.Close()
				return nil, io.ErrUnexpectedEOF
			}))
		}
		wantUnknownTransfer(t, loseResponses(100), toShop("lost", 10))
		wantOutcome(t, c, toShop("lost", 10), client.TransferAppliedBefore)

		wantUnknownTransfer(t, loseResponses(100), toShop("lost-decline", 10))
		wantOutcome(t, loseResponses(1), toShop("resent-decline", 10), client.TransferDeclined)
		topUp(t, c, 10)
		wantOutcome(t, c, toShop("lost-decline", 10), client.TransferDeclined)

		// The resend has the salt of the first attempt, so the call learns that it has moved the money.
		wantOutcome(t, loseResponses(1), toShop("resent", 10), client.TransferApplied)
		n.wantValue("t/shop", "20", "")
	})
}

func TestLiesAboutTransfers(t *testing.T) {
	withEachProof(t, func(t *testing.T, n *caller, o client.Options) {
		topUp(t, n.connect(o, nil), 100)
		for id, lie := range map[string]http.RoundTripper{
			"other-amounts":    n.editWrites(`10"`, `11"`),
			"another-outcome":  n.editWrites("applied", "declined"),
			"other-data":       n.editWrites(`{"id":`, `{"Id":`),
			"invented-decline": n.editWrites(`"min":"0"`, `"min":"500"`),
		} {
			if err := wantUnknownTransfer(t, n.connect(o, lie), toShop(id, 10)); !client.Refused(err) {
				t.Errorf("%s: %v", id, err)
			}
		}
	})
}

func TestSubmitTransfers(t *testing.T) {
	withEachPayer(t, func(t *testing.T, n *caller, o, _ client.Options) {
		var lists atomic.Int32
		c := n.connect(o, transportFunc(func(r *http.Request) (*http.Response, error) {
			if r.URL.Path == "/v1/transfers" {
				lists.Add(1)
			}
			return n.http.Transport.RoundTrip(r)
		}))
		// There is money for all but five ids, two ids come twice, and the transfers exceed one group.
		const ids = 270
		topUp(t, c, ids-5)
		var transfers []client.Transfer
		for i := range ids + 2 {
			transfers = append(transfers, toShop(fmt.Sprint(i%ids), 1))
		}
		n.want(201, "PUT /v1/kv/t/text x")
		transfers = append(transfers, toShop("invalid", 0))
		transfers[len(transfers)-1].Adds[1].Key = "t/text"

		results, err := c.SubmitTransfers(t.Context(), transfers)
		testkit.NoError(t, err)
		counts := map[client.TransferOutcome]int{}
		for _, result := range results {
			counts[result.Outcome]++
		}
		const want = "map[applied:265 applied_before:2 declined:5 unknown:1]"
		if got := fmt.Sprint(counts); got != want || results[len(results)-1].Err == nil {
			t.Errorf("got %s, want %s", got, want)
		}
		if lists.Load() != 2 {
			t.Errorf("the transfers have taken %d requests, want 2", lists.Load())
		}
		n.wantValue("t/shop", "265", "")
	})
}

func TestSubmitTransfersStopsInAnOutage(t *testing.T) {
	c := startNode(t).connect(client.Options{}, transportFunc(func(*http.Request) (*http.Response, error) {
		return nil, io.ErrUnexpectedEOF
	}))
	var list []client.Transfer
	for i := range 257 {
		list = append(list, toShop(fmt.Sprint(i), 1))
	}
	results, err := c.SubmitTransfers(t.Context(), list)
	testkit.NoError(t, err)
	for i, result := range results {
		isSkipped := strings.Contains(fmt.Sprint(result.Err), "was not sent")
		if result.Outcome != client.TransferUnknown || isSkipped != (i == 256) {
			t.Errorf("transfer %d: %s, %v", i, result.Outcome, result.Err)
		}
	}
}

// A released scribe reconcile takes a transfer's record for an ordinary value, and sends it without a condition.
func TestReconciledTransferNeedsACondition(t *testing.T) {
	c := startNode(t).connect(client.Options{}, nil)
	record := client.BatchOp{Op: client.OpPut, Key: "t/transfers/1", Value: []byte("{}"), ContentType: integer.TransferContentType}
	if _, err := c.Reconcile(t.Context(), []client.BatchOp{record}, nil, ""); err == nil || !strings.Contains(err.Error(), "upgrade scribe") {
		t.Errorf("an unconditional record got %v", err)
	}
	record.If = client.IfUnchangedSince(0)
	_, err := c.Reconcile(t.Context(), []client.BatchOp{record}, nil, "")
	testkit.NoError(t, err)
}

// Concurrent deletes share a list of writes, in which each has its own result.
func TestHoldsAreClosedConcurrently(t *testing.T) {
	withEachPayer(t, func(t *testing.T, n *caller, o, _ client.Options) {
		c := n.connect(o, nil)
		holds := make([]client.BatchOp, 40)
		for i := range holds {
			holds[i] = addOf(fmt.Sprint("t/holds/", i), 0)
		}
		_, err := c.Batch(t.Context(), holds, "")
		testkit.NoError(t, err)

		var closed atomic.Int32
		var workers sync.WaitGroup
		for _, hold := range slices.Repeat(holds, 2) {
			workers.Go(func() {
				_, err := c.Delete(t.Context(), hold.Key, client.DeleteOptions{Prove: o.Verifiers != nil})
				if err == nil {
					closed.Add(1)
				} else if !client.IsCode(err, client.CodeKeyNotFound) {
					t.Errorf("%s: %v", hold.Key, err)
				}
			})
		}
		workers.Wait()
		if int(closed.Load()) != len(holds) {
			t.Errorf("%d deletes have succeeded, want %d", closed.Load(), len(holds))
		}
	})
}
