package httpapi_test

import (
	"bytes"
	"fmt"
	"io"
	"math/big"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func adding(key string, amount int) client.BatchOp {
	return client.BatchOp{Op: client.OpAdd, Key: key, Amount: big.NewInt(int64(amount))}
}

func putting(key, value, subject string) client.BatchOp {
	return client.BatchOp{Op: client.OpPut, Key: key, Value: []byte(value), Subject: subject}
}

func deleting(key string) client.BatchOp { return client.BatchOp{Op: client.OpDelete, Key: key} }

// commit writes a batch.
func (c *caller) commit(ops ...client.BatchOp) {
	c.t.Helper()
	_, err := c.connect(client.Options{Key: c.secret}, nil).Batch(c.t.Context(), ops, "")
	testkit.NoError(c.t, err)
}

func readStatement(t *testing.T, c *client.Client, o client.StatementOptions) (lines []*client.StatementLine, _ error) {
	for line, err := range c.Statement(t.Context(), "t/acct", o) {
		if err != nil {
			return lines, err
		}
		lines = append(lines, line)
	}
	return lines, nil
}

// describeLine returns "amount=balance", the other entries, and "..." if those are incomplete.
func describeLine(l *client.StatementLine) string {
	text := fmt.Sprintf("%v=%v", l.Amount, l.Balance)
	for _, e := range l.Others {
		text += " " + entry{Key: e.Key, Value: string(e.Value), Subject: e.Subject, Erased: e.Erased}.String()
	}
	if l.Incomplete {
		text += " ..."
	}
	return text
}

func wantStatement(t *testing.T, c *client.Client, o client.StatementOptions, want ...string) []*client.StatementLine {
	t.Helper()
	lines, err := readStatement(t, c, o)
	testkit.NoError(t, err)
	var got []string
	for _, l := range lines {
		got = append(got, describeLine(l))
	}
	if !slices.Equal(got, want) {
		t.Fatalf("%+v:\ngot  %q\nwant %q", o, got, want)
	}
	return lines
}

func TestStatementLines(t *testing.T) {
	root := startNode(t).as("root", "admin", "")
	app := root.as("app", "writer", `,"prefixes":["t/"]`)
	const most = "170141183460469231731687303715884105727"
	root.commit(adding("t/acct", 100), adding("t/bank", -100), putting("t/memo", "rent", "ann"), putting("u/fee", "1", ""))
	root.commit(adding("t/acct", -30), client.BatchOp{Op: client.OpDelete, Key: "t/memo"}, adding("t/acct", 5))
	root.want(200, "DELETE /v1/kv/t/acct")
	root.want(201, "PUT /v1/kv/t/acct closed")
	root.commit(putting("t/acct", "-"+most, ""), putting("t/scan", strings.Repeat("x", 32<<10), ""), putting("t/empty", "", ""))
	root.commit(append(slices.Repeat([]client.BatchOp{adding("t/bank", 1)}, 9_999), putting("t/acct", most, ""))...)
	for name, o := range map[string]client.Options{
		"unverified":        {Key: root.secret},
		"verified":          {Key: root.secret, Verifiers: root.verifiers()},
		"unverified tenant": {Key: app.secret},
		"verified tenant":   {Key: app.secret, Verifiers: root.verifiers()},
	} {
		t.Log(name)
		want := []string{"340282366920938463463374607431768211454=" + most + " ...", "<nil>=-" + most + " t/scan t/empty ...", "<nil>=<nil>",
			"-75=0", "5=75 t/acct=70 t/memo", "-30=70 t/memo t/acct=75", "100=100 t/bank=-100 t/memo=rent@ann"}
		if o.Key == root.secret {
			want[6] += " u/fee=1"
		}
		c := root.connect(o, nil)
		lines := wantStatement(t, c, client.StatementOptions{}, want...)
		if got := lines[6].Others[0].Proven.Guarantee; (got == client.Included) != (o.Verifiers != nil) {
			t.Errorf("the guarantee of another entry is %v", got)
		}
		for i := range lines {
			wantStatement(t, c, client.StatementOptions{Before: &lines[i].Seq, Limit: 1}, want[i+1:min(i+2, len(want))]...)
		}
		wantStatement(t, c, client.StatementOptions{From: lines[5].Time, To: lines[2].Time}, want[3:6]...)
		wantStatement(t, c, client.StatementOptions{Before: &lines[5].Seq, To: time.Now().Add(time.Hour)}, want[6])
		wantStatement(t, c, client.StatementOptions{To: lines[6].Time})
		for _, err := range c.Statement(t.Context(), "t/none", client.StatementOptions{}) {
			if !client.IsCode(err, client.CodeKeyNotFound) {
				t.Errorf("a key that was never written: %v", err)
			}
		}
	}
}

func TestStatementOf100LinesTakesTwoRequests(t *testing.T) {
	root := startNode(t).as("root", "admin", "")
	app := root.as("app", "writer", `,"tenant":"t","manage_subjects":true`)
	payer := app.connect(client.Options{Key: app.secret}, nil)
	var payments sync.WaitGroup
	for i := 1; i <= 230; i++ { // Concurrent batches can share their time.
		payments.Go(func() {
			_, err := payer.Batch(t.Context(), []client.BatchOp{adding(fmt.Sprint("t/from/", i), -i), adding("t/acct", i),
				putting(fmt.Sprint("t/memo/", i), "paid", fmt.Sprint("payer-", i%10))}, "")
			if err != nil {
				t.Error(err)
			}
		})
		if i <= 120 && i%20 == 0 {
			payments.Wait()
			root.want(200, "POST /v1/admin/seal")
		}
	}
	payments.Wait()
	for i := range 5 {
		app.admin(200, "erase", fmt.Sprint("payer-", i))
	}
	check := func(lines []*client.StatementLine, err error) []*client.StatementLine {
		t.Helper()
		testkit.NoError(t, err)
		for _, l := range lines {
			i := l.Amount.Int64()
			memo := fmt.Sprint("=paid@payer-", i%10)
			if i%10 < 5 {
				memo = "!"
			}
			if got, want := describeLine(l), fmt.Sprintf("%d=%v t/from/%[1]d=-%[1]d t/memo/%[1]d%[3]s", i, l.Balance, memo); got != want {
				t.Fatalf("got %s, want %s", got, want)
			}
		}
		return lines
	}
	for _, step := range []string{"GET /readyz", "POST /v1/admin/seal", "POST /v1/admin/tier?evict=1"} {
		root.want(200, step)
		for _, caller := range []*caller{root, app} {
			m := &proofMeter{RoundTripper: root.http.Transport}
			c := root.connect(client.Options{Key: caller.secret, Verifiers: root.verifiers()}, m)
			_, err := c.Get(t.Context(), "t/from/1", client.GetOptions{})
			testkit.NoError(t, err)
			o := client.StatementOptions{Limit: 100}
			for range 2 {
				m.requests.Store(0)
				lines := check(readStatement(t, c, o))
				if len(lines) != 100 || m.requests.Load() > 2 {
					t.Fatalf("after %s: %d lines in %d requests", step, len(lines), m.requests.Load())
				}
				o.Before = &lines[99].Seq
			}
			if n := len(check(readStatement(t, c, client.StatementOptions{}))); n != 230 {
				t.Errorf("after %s: %d lines in all", step, n)
			}
		}
	}
}

// An exchangeEditor changes the requests for answers, and the proofs of answers and of states.
type exchangeEditor struct {
	request func(*stateproof.AnswerRequest)
	proof   func(p *stateproof.Proof, isHistory bool)
}

func (x exchangeEditor) via(next http.RoundTripper) http.RoundTripper {
	return transportFunc(func(r *http.Request) (*http.Response, error) {
		if r.URL.Path == "/v1/proof/answer" && x.request != nil {
			body, _ := io.ReadAll(r.Body)
			parsed, _ := stateproof.ParseAnswerRequest(body)
			x.request(&parsed)
			body, r = parsed.Append(nil), r.Clone(r.Context())
			r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
		}
		resp, err := next.RoundTrip(r)
		if err != nil || x.proof == nil {
			return resp, err
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		if p, malformed := stateproof.Decode(body); malformed == nil {
			x.proof(p, true)
			body = p.Append(nil)
		} else if a, malformed := stateproof.DecodeAnswer(body); malformed == nil {
			x.proof(a.Proof, len(a.Claim) > 0)
			body = a.Append(nil)
		}
		resp.Body, resp.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
		return resp, err
	})
}

func TestLiesInStatements(t *testing.T) {
	root := startNode(t).as("root", "admin", "")
	app := root.as("app", "writer", `,"tenant":"t","manage_subjects":true`)
	app.commit(adding("t/acct", 1), putting("t/memo/1", "one", "ann"))
	app.commit(adding("t/acct", 2), putting("t/memo/2", "two", "bob"))
	app.commit(putting("t/unrelated", "x", ""))
	app.admin(200, "erase", "ann")
	root.want(200, "GET /checkpoint?current=1")
	lines := wantStatement(t, root.connect(client.Options{Key: root.secret}, nil), client.StatementOptions{}, "2=3 t/memo/2=two@bob", "1=1 t/memo/1!")
	edit := func(ofHistory bool, change func(*stateproof.Proof)) exchangeEditor {
		return exchangeEditor{proof: func(p *stateproof.Proof, isHistory bool) {
			if isHistory == ofHistory {
				change(p)
			}
		}}
	}
	alterValue := func(p *stateproof.Proof) { p.Values[0].Data[0]++ }
	omitOthers := exchangeEditor{request: func(r *stateproof.AnswerRequest) { r.Included = nil }}
	for _, caller := range []*caller{root, app} {
		connect := func(x exchangeEditor) *client.Client {
			return root.connect(client.Options{Key: caller.secret, Verifiers: root.verifiers(), InclusionOnly: true}, x.via(root.http.Transport))
		}
		lies := map[string]exchangeEditor{
			"another balance": edit(true, alterValue),
			"another value":   edit(false, alterValue),
			"an omitted line": edit(true, func(p *stateproof.Proof) {
				p.Entries = slices.DeleteFunc(p.Entries, func(e stateproof.Entry) bool { return bytes.Contains(e.Record, []byte("t/acct")) })
			}),
			"a longer batch": edit(true, func(p *stateproof.Proof) {
				p.Batches = []stateproof.Run{{First: lines[0].Seq, End: lines[0].Seq + 3}}
			}),
		}
		if caller == root {
			lies["an omitted entry"] = omitOthers
		}
		for name, lie := range lies {
			if got, err := readStatement(t, connect(lie), client.StatementOptions{}); !client.Refused(err) || len(got) > 0 {
				t.Errorf("%s: %d lines, %v", name, len(got), err)
			}
		}
		withheld := edit(false, func(p *stateproof.Proof) { p.Values = nil })
		wantStatement(t, connect(withheld), client.StatementOptions{}, "2=3 t/memo/2 ...", "1=1 t/memo/1 ...")
	}
}

func TestStatementNamesTransfers(t *testing.T) {
	withEachPayer(t, func(t *testing.T, n *caller, o, _ client.Options) {
		c := n.connect(o, nil)
		for _, sellers := range []int64{97, 98} { // batches of 100 and of 101 entries
			payout := client.Transfer{Key: fmt.Sprint("t/payout-", sellers), Subject: "ann",
				Adds: []client.TransferAdd{{Key: "t/acct", Amount: big.NewInt(-sellers)}}}
			for i := range sellers {
				payout.Adds = append(payout.Adds, client.TransferAdd{Key: fmt.Sprint("t/seller-", i%50), Amount: big.NewInt(1)})
			}
			wantOutcome(t, c, payout, client.TransferApplied)
			if wantOutcome(t, c, payout, client.TransferAppliedBefore).AmountsUnproven {
				t.Errorf("the amounts of %s are unproven", payout.Key)
			}
		}
		n.commit(putting("t/note", "no transfer", ""), adding("t/acct", 1))
		lines, err := readStatement(t, c, client.StatementOptions{})
		testkit.NoError(t, err)
		var got []string
		for _, l := range lines {
			got = append(got, fmt.Sprint(l.TransferKey, " ", len(l.Others), l.Incomplete))
		}
		if want := []string{" 1 false", "t/payout-98 0 true", "t/payout-97 99 false"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

// The record of such a payout is too large to be part of a proof.
func TestLargePayoutsKeepTheirNames(t *testing.T) {
	withEachPayer(t, func(t *testing.T, n *caller, o, _ client.Options) {
		var gets atomic.Int64
		c := n.connect(o, transportFunc(func(r *http.Request) (*http.Response, error) {
			if r.URL.Path == "/v1/get" {
				gets.Add(1)
			}
			return n.http.Transport.RoundTrip(r)
		}))
		var want []string
		payOut := func(sellers int64) {
			payout := client.Transfer{Key: fmt.Sprint("t/payout-", len(want)), Data: strings.Repeat("x", 32<<10),
				Adds: []client.TransferAdd{{Key: "t/acct", Amount: big.NewInt(-sellers)}}}
			for i := range sellers {
				payout.Adds = append(payout.Adds, client.TransferAdd{Key: fmt.Sprint("t/seller-", i), Amount: big.NewInt(1)})
			}
			wantOutcome(t, c, payout, client.TransferApplied)
			want = slices.Insert(want, 0, payout.Key)
		}
		wantNames := func(wantGets int64) {
			gets.Store(0)
			lines, err := readStatement(t, c, client.StatementOptions{})
			testkit.NoError(t, err)
			var got []string
			for _, l := range lines {
				got = append(got, l.TransferKey)
			}
			if !slices.Equal(got, want) || gets.Load() != wantGets {
				t.Errorf("got %q with %d reads of records, want %q with %d", got, gets.Load(), want, wantGets)
			}
		}
		payOut(1)
		payOut(500)
		payOut(500)
		wantNames(1)
		n.commit(deleting("t/payout-0"), putting("t/payout-1", "{}", ""))
		payOut(500)
		wantNames(2)
	})
}
