package node_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/bookplan"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/cluster/transferplan"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
)

// anyone is the caller of an unprotected ledger.
type anyone struct{}

func (anyone) Principal() string                     { return "" }
func (anyone) CheckKey(string) error                 { return nil }
func (anyone) Admit(*ledger.Command) error           { return nil }
func (anyone) IsRejection(*transferplan.Result) bool { return false }

// planPayments plans a list of payments of the form "key payer payee amount". Only the bank may overdraw.
func planPayments(n *node.Node, payments ...string) *transferplan.Plan {
	list := new(transfer.List)
	for _, payment := range payments {
		fields := strings.Fields(payment)
		debit := transfer.Add{Key: fields[1], Amount: "-" + fields[3], Min: "0"}
		if debit.Key == "bank" {
			debit.Min = ""
		}
		adds := []transfer.Add{debit, {Key: fields[2], Amount: fields[3]}}
		list.Requests = append(list.Requests, transfer.Request{Key: fields[0], Adds: adds, Salt: transfer.NewSalt()})
	}
	return n.PlanTransfers(anyone{}, list)
}

// decideRun writes the next run of a plan.
func decideRun(c *nodetest.Cluster, n *node.Node, plan *transferplan.Plan) {
	cmds, err := plan.NextRun(c.T.Context())
	testkit.NoError(c.T, err)

	results := make([]ledger.Result, len(cmds))
	for i, pending := range n.Driver().BeginChain(cmds, time.Time{}) {
		results[i].Receipt, results[i].Err = c.AwaitOutcome(pending)
	}
	c.AwaitEqualLedgers()
	testkit.NoError(c.T, plan.Settle(c.T.Context(), results))
}

// decideRest returns the outcomes of a plan, and the number of runs that it has still needed.
func decideRest(c *nodetest.Cluster, n *node.Node, plan *transferplan.Plan) string {
	runs := 0
	for ; !plan.IsDone(); runs++ {
		decideRun(c, n, plan)
	}

	var outcomes []string
	for _, r := range plan.Results {
		testkit.NoError(c.T, r.Err)
		outcomes = append(outcomes, r.Outcome)
	}
	return fmt.Sprint(outcomes, runs)
}

func TestListHasTheSameOutcomesAtEveryLevel(t *testing.T) {
	for runs, c := range map[int]*nodetest.Cluster{1: nodetest.NewCluster(t, 3, nil), 6: newOlderCluster(t, 3)} {
		c.MustWrite(c.Leader(), "key", "value")
		c.Tick(30)

		n := c.Follower()
		plan := planPayments(n, "1 ann shop 5", "2 bank ann 5", "3 ann shop 5", "2 bank ann 5", "1 ann shop 5")
		want := fmt.Sprint("[declined applied applied applied_before declined] ", runs)
		if got := decideRest(c, n, plan); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestDeclineBeforeTheConfirmationIsTrueAtItsSeq(t *testing.T) {
	c := newOlderCluster(t, 3)
	c.MustWrite(c.Leader(), "key", "value")
	n := c.Follower()

	for _, id := range []string{"new-account", "existing-account"} {
		purchase := planPayments(n, id+" ann shop 5")
		decideRun(c, n, purchase) // The add fails, and the decline is not stored yet.
		decideRest(c, n, planPayments(n, id+"-top-up bank ann 5"))

		if got := decideRest(c, n, purchase); got != "[applied] 2" {
			t.Errorf("%s: got %s, want the purchase to be applied", id, got)
		}
	}
}

func TestNodeDecidesNoBookBeforeTheConfirmation(t *testing.T) {
	c := nodetest.NewCluster(t, 1, nil)
	c.Kill(1)
	markAsLevel(c, c.Member(1), accounts.Level)
	c.Restart(1)
	c.MustWrite(c.Leader(), "key", "value")
	c.Tick(30)

	declare := func(decidedBy string) error {
		book := &accounts.Book{Records: "pay/", Lines: []accounts.Line{{Prefix: "wallets/", Unit: "EUR"}}, DecidedBy: decidedBy}
		_, err := c.AwaitOutcome(c.Leader().Driver().BeginBookChange(bookplan.Change{Records: "pay/", Book: book, PrefersNode: true}, time.Time{}))
		return err
	}
	if err := declare(accounts.DecidedByNode); err == nil || !strings.Contains(err.Error(), "scribe upgrade confirm") {
		t.Fatalf("got %v, want a rejection that names the confirmation", err)
	}

	testkit.NoError(t, declare(""))
	if c.Leader().Ledger().Books().Book("pay/").IsDecidedByNode() {
		t.Fatal("the book has a field that the last release cannot read")
	}
}
