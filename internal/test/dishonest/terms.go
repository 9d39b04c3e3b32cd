package dishonest

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/client"
)

// Terms are those of an account, or a change of them. An empty field of a change keeps its term.
type Terms struct {
	Min   string `json:"min,omitzero"`
	Max   string `json:"max,omitzero"`
	State string `json:"state,omitzero"`
}

var termsChanges = []Terms{{Min: "0"}, {Min: "none", Max: "100"}, {Min: "rules"}, {State: "frozen"}, {State: "open"}}

func (g *goCall) changeTerms() (err error) {
	var account client.Account
	switch g.Terms.State {
	case "frozen":
		account, err = g.c.FreezeAccount(g.ctx, g.Key)
	case "open":
		account, err = g.c.UnfreezeAccount(g.ctx, g.Key)
	default:
		account, err = g.c.LimitAccount(g.ctx, g.Key, client.AccountLimits{Min: g.Terms.Min, Max: g.Terms.Max})
	}
	if err != nil {
		return err
	}

	g.result.Seq, g.result.Claim, g.result.Balances = &account.Seq, toClaim(account.Proven), []int64{account.Balance.Int64()}
	g.result.Terms = Terms{account.Terms.Min, account.Terms.Max, string(account.Terms.State)}
	return nil
}

// prepareTerms creates an account of the book, and changes its terms as another client.
func (l *ledger) prepareTerms(account string) {
	l.declareBook()
	for _, change := range []Terms{{Max: "none"}, pick(l.rand, termsChanges)} {
		g := &goCall{Call: Call{Key: account, Terms: change}, c: l.admin, ctx: l.t.Context()}
		l.must(g.changeTerms())
	}
	l.readNewEntries()
}

func (d *drawer) drawTerms(c *Call) {
	c.Key, c.Terms = fmt.Sprintf("%s%x", walletPrefix, d.seed), pick(d.Rand, termsChanges)
	d.ledger.prepareTerms(c.Key)
}

// terms returns the terms of an account.
func (s entryList) terms(key string) Terms {
	values := map[string]string{"state": "open"}
	if e := s.live(key); e != nil {
		for parameter := range strings.SplitSeq(e.ContentType, ";") {
			name, value, _ := strings.Cut(parameter, "=")
			values[name] = value
		}
	}
	return Terms{values["min"], values["max"], values["state"]}
}

// judgeTerms checks that a new entry has made exactly the requested change, and that the result describes it.
func (tr *trial) judgeTerms() error {
	r, key, change := &tr.result, tr.call.Key, tr.call.Terms
	if r.Error != "" {
		return nil
	}
	seq := *r.Seq
	if seq < tr.sizeAtStart || !tr.ledger.entries.hasWritesAt(seq, []Write{{Op: "add", Key: key}}) {
		return fmt.Errorf("entry %d is not that of the call", seq)
	}

	before, after := tr.ledger.entries[:seq], tr.ledger.entries[:seq+1]
	old := before.terms(key)
	want := Terms{cmp.Or(change.Min, old.Min), cmp.Or(change.Max, old.Max), cmp.Or(change.State, old.State)}
	if want.Min == "rules" {
		want.Min = ""
	}
	if after.terms(key) != want || r.Terms != want || r.Balances[0] != after.balance(key) {
		return fmt.Errorf("entry %d has the terms %+v, and the call asks for %+v", seq, after.terms(key), want)
	}
	return nil
}
