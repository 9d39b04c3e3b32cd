package httpapi_test

import (
	"errors"
	"io"
	"math/big"
	"net/http"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// readCredit reads a range, a key and an absent key, and returns the number of credit lines.
func readCredit(tx *client.Tx) (lines int64, _ error) {
	for _, err := range tx.Range(client.TxRangeOptions{Prefix: "t/credit/"}) {
		if err != nil {
			return 0, err
		}
		lines++
	}
	_, err := tx.GetMany("t/first", "t/absent")
	return lines, err
}

// spendCredit returns a transaction that uses up a credit line, so that its next run would differ.
func spendCredit(centsPerLine int64) func(*client.Tx) error {
	return func(tx *client.Tx) error {
		lines, err := readCredit(tx)
		if err != nil {
			return err
		}
		return errors.Join(tx.Delete("t/credit/1"), tx.PutWith("t/record", []byte("paid"), client.TxPutOptions{Subject: "ann"}),
			tx.Add("t/ann", big.NewInt(-lines*centsPerLine), client.TxAddOptions{Min: big.NewInt(-1000)}),
			tx.Add("t/shop", big.NewInt(lines*centsPerLine), client.TxAddOptions{}))
	}
}

func (c *caller) grantCredit() {
	for _, key := range []string{"first", "credit/1", "credit/2"} {
		c.want(201, "PUT /v1/kv/t/"+key+" v")
	}
}

func TestTransactionIsProven(t *testing.T) {
	withEachProof(t, func(t *testing.T, n *caller, o client.Options) {
		n.grantCredit()
		options := client.TxOptions{IdempotencyKey: "p", Prove: true}
		first, err := n.connect(o, nil).TransactWith(t.Context(), options, spendCredit(35))
		r := first.Receipt
		if err != nil || first.Repeated || r.Replayed || !r.Committed || r.Proven.Guarantee != client.Current || r.Balances != "-70 70" {
			t.Fatalf("got %+v, %v", first, err)
		}
		for cents, isSame := range map[int64]bool{35: true, 36: false} {
			again, err := n.connect(o, nil).TransactWith(t.Context(), options, spendCredit(cents))
			got := again.Receipt
			isReplay := again.Repeated && got.Replayed && got.FirstSeq == r.FirstSeq && got.Balances == r.Balances
			isProven := got.Proven.Checkpoint.Size > r.LastSeq && (got.Proven.Guarantee == client.Current) == isSame
			if err != nil || !isReplay || !isProven || got.Committed != isSame {
				t.Errorf("a repetition with %d cents got %+v, %v", cents, again, err)
			}
		}
		n.wantValue("t/shop", "70", "")
	})
}

func TestTransactionThatOnlyReadsIsProven(t *testing.T) {
	withEachProof(t, func(t *testing.T, n *caller, o client.Options) {
		n.grantCredit()
		var later client.Receipt
		result, err := n.connect(o, nil).TransactWith(t.Context(), client.TxOptions{Prove: true, Attempts: 1}, func(tx *client.Tx) error {
			_, err := readCredit(tx)
			testkit.NoError(t, err)
			later, err = n.connect(o, nil).Put(t.Context(), "t/absent", nil, client.PutOptions{}) // causes no conflict
			return err
		})
		r := result.Receipt
		if err != nil || r.Count != 0 || r.FirstSeq > later.Seq || r.Proven.Guarantee != client.Current || r.Proven.AsOf != r.FirstSeq {
			t.Errorf("got %+v, %v", result, err)
		}
		if _, err := n.connect(client.Options{Key: o.Key}, nil).TransactWith(t.Context(), client.TxOptions{Prove: true}, spendCredit(1)); err == nil {
			t.Error("a client without verifier keys has proven a transaction")
		}
		n.want(404, "GET /v1/kv/t/shop")
	})
}

func TestFalseOutcomeOfATransactionIsNotProven(t *testing.T) {
	withEachProof(t, func(t *testing.T, n *caller, o client.Options) {
		n.grantCredit()
		_, err := n.connect(o, nil).TransactWith(t.Context(), client.TxOptions{IdempotencyKey: "p"}, spendCredit(35))
		testkit.NoError(t, err)
		outcome := n.want(200, "GET /v1/idempotency/p")
		repeat := func(key, claim, lie string) (client.TxResult, error) {
			return n.connect(o, transportFunc(func(r *http.Request) (*http.Response, error) {
				if !strings.HasPrefix(r.URL.Path, "/v1/idempotency/") {
					return n.http.Transport.RoundTrip(r)
				}
				body := strings.Replace(outcome.has(claim).body, claim, lie, 1)
				return &http.Response{StatusCode: 200, Header: outcome.Header, Body: io.NopCloser(strings.NewReader(body))}, nil
			})).TransactWith(t.Context(), client.TxOptions{IdempotencyKey: key, Prove: true}, spendCredit(35))
		}
		if r, err := repeat("p", `"-70"`, `"-7"`); err != nil || r.Receipt.Balances != "-70 70" {
			t.Errorf("a false balance gave %+v, %v", r, err)
		}
		if r, err := repeat("p", `"time":"2`, `"time":"1`); !client.Refused(err) || !errors.As(err, new(*client.OutcomeUnknownError)) {
			t.Errorf("a false time gave %+v, %v", r, err)
		}
		if r, err := repeat("other", "", ""); err != nil || !r.Repeated || r.Receipt.Committed {
			t.Errorf("the outcome of another idempotency key gave %+v, %v", r, err)
		}
	})
}
