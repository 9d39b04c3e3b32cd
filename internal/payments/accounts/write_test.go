package accounts

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

const (
	ann, bob, child = "wallets/ann/eur", "wallets/bob/eur", "wallets/child/eur"
	annUSD, bank    = "wallets/ann/usd", "wallets/bank/eur"
	largest         = "170141183460469231731687303715884105727"
)

func debit(key, amount string) transfer.Add {
	return transfer.Add{Key: key, Amount: "-" + amount, Min: "0"}
}

func credit(key, amount string) transfer.Add { return transfer.Add{Key: key, Amount: amount} }

func applied(adds ...transfer.Add) transfer.Record {
	return transfer.Record{Outcome: transfer.Applied, Adds: adds}
}

func step(action string, adds ...transfer.Add) transfer.Record {
	r := applied(adds...)
	r.Hold = &transfer.Hold{Action: action}
	if action == transfer.Reserve {
		r.Hold.Timeout = "60"
	}
	return r
}

func declined(r transfer.Record) transfer.Record {
	r.Outcome, r.Reason = transfer.Declined, &transfer.Reason{Code: "bound_violated", Key: r.Adds[0].Key}
	return r
}

func addOp(add transfer.Add) Op { return Op{Key: add.Key, Add: &add} }

// batch returns the ops that a client sends for r.
func batch(key string, r transfer.Record) []Op {
	r.Salt = strings.Repeat("00", transfer.SaltBytes)
	ops := []Op{{Key: key, ContentType: integer.TransferContentType, Value: r.Encode()}}
	if r.HasSubject {
		ops = append(ops, Op{Key: key + transfer.DataSuffix, HasSubject: true})
	}
	for _, add := range r.Adds {
		if r.Outcome == transfer.Applied {
			ops = append(ops, addOp(add))
		}
	}
	return ops
}

func pay(adds ...transfer.Add) []Op { return batch("transfers/1", applied(adds...)) }

// checkBatch checks ops in a ledger in which the child has reserved 50 under transfers/open.
func checkBatch(t testing.TB, ops []Op) ([]Demand, error) {
	table, _ := new(Table).With(mustParse(t, wallets))
	reservation := step(transfer.Reserve, transfer.ReservationAdds(debit(child, "50"))...)
	stored := map[string]*transfer.Record{
		"transfers/open":     &reservation,
		"transfers/declined": new(declined(reservation)),
		"transfers/paid":     new(applied(debit(child, "50"), credit(bob, "50"))),
	}
	return table.CheckWrite(Write{Ops: ops, IsBatch: true, Find: func(key string) (*Version, error) {
		if stored[key] == nil {
			return nil, nil
		}
		return &Version{ContentType: integer.TransferContentType, Value: batch(key, *stored[key])[0].Value}, nil
	}})
}

func TestRulesOfWrites(t *testing.T) {
	payment := pay(debit(ann, "5"), credit(bob, "5"))
	private := applied(debit(ann, "5"), credit(bob, "5"))
	private.HasSubject = true
	reserve := step(transfer.Reserve, transfer.ReservationAdds(debit(child, "50"))...)
	release := debit(child+"+held", "50")
	void := step(transfer.Void, release, credit(child, "50"))
	capture := func(adds ...transfer.Add) []Op {
		return batch("transfers/open+close", step(transfer.Capture, adds...))
	}

	for name, tc := range map[string]struct {
		ops  []Op
		rule Rule
		key  string
	}{
		"a payment":                 {ops: payment},
		"two among other ops":       {ops: slices.Concat([]Op{{Key: "a"}}, payment, batch("transfers/2", private), []Op{{Key: "b"}})},
		"a decline":                 {ops: batch("transfers/1", declined(private))},
		"an exchange":               {ops: pay(debit(ann, "5"), credit(bank, "5"), debit("wallets/bank/x/usd", "6"), credit(annUSD, "6"))},
		"a debit without a minimum": {pay(credit(ann, "-5"), credit(bob, "5")), RuleMinimum, ann},
		"the same from the bank":    {ops: pay(credit(bank, "-5"), credit(bob, "5"))},
		"a looser minimum":          {pay(transfer.Add{Key: ann, Amount: "-5", Min: "-1"}, credit(bob, "5")), RuleMinimum, ann},
		"a stricter minimum":        {ops: pay(transfer.Add{Key: ann, Amount: "-5", Min: "1"}, credit(bob, "5"))},
		"no maximum":                {pay(debit(ann, "5"), credit(child, "5")), RuleMaximum, child},
		"a looser maximum":          {pay(debit(ann, "5"), transfer.Add{Key: child, Amount: "5", Max: "101"}), RuleMaximum, child},
		"the maximum":               {ops: pay(debit(ann, "5"), transfer.Add{Key: child, Amount: "5", Max: "100"})},
		"euros for dollars":         {pay(debit(ann, "5"), credit(annUSD, "5")), RuleBalanced, "transfers/1"},
		"a sum that wraps around":   {pay(credit(ann, largest), credit(bob, largest), credit(bank, "2")), RuleBalanced, "transfers/1"},
		"an account without a unit": {pay(debit(ann, "5"), credit("wallets/bob/gbp", "5")), RuleUnit, "wallets/bob/gbp"},
		"an account elsewhere":      {pay(debit(ann, "5"), credit("other/bob/eur", "5")), RuleUnit, "other/bob/eur"},

		"a bare add":               {[]Op{addOp(credit(ann, "1"))}, RuleTransfersOnly, ann},
		"an add of 0":              {ops: []Op{addOp(credit(ann, "0"))}},
		"the same without a unit":  {[]Op{addOp(credit("wallets/x", "0"))}, RuleUnit, "wallets/x"},
		"a put of a balance":       {[]Op{{Key: ann, Value: []byte("0")}}, RuleTransfersOnly, ann},
		"a further add":            {append(slices.Clone(payment), payment[2]), RuleTransfersOnly, bob},
		"an add after a decline":   {append(batch("transfers/1", declined(private)), payment[2]), RuleTransfersOnly, bob},
		"a record elsewhere":       {batch("other/1", private), RuleTransfersOnly, ann},
		"a missing add":            {payment[:2], RuleRecordAdds, "transfers/1"},
		"an add without its bound": {[]Op{payment[0], addOp(credit(ann, "-5")), payment[2]}, RuleRecordAdds, "transfers/1"},
		"missing data":             {slices.Delete(batch("transfers/1", private), 1, 2), RuleRecordAdds, "transfers/1"},
		"a record twice":           {slices.Concat(payment, payment), RuleRecordOnce, "transfers/1"},
		"a deleted record":         {[]Op{{Key: "transfers/1", IsDelete: true}}, RuleRecordOnce, "transfers/1"},
		"another value":            {[]Op{{Key: "transfers/1"}}, RuleTransfersOnly, "transfers/1"},
		"a malformed record":       {[]Op{{Key: "transfers/1", ContentType: integer.TransferContentType}}, RuleRecordFormat, "transfers/1"},
		"a record for the rules":   {batch("transfers/+rules", private), RuleRecordFormat, "transfers/+rules"},
		"a record for some data":   {batch("transfers/1/data", private), RuleRecordFormat, "transfers/1/data"},

		"a reservation":                 {ops: batch("transfers/1", reserve)},
		"one with its void":             {ops: slices.Concat(batch("transfers/1", reserve), batch("transfers/1+close", void))},
		"one without its minimum":       {batch("transfers/1", step(transfer.Reserve, transfer.ReservationAdds(credit(ann, "-5"))...)), RuleMinimum, ann},
		"one of a held amount":          {batch("transfers/1", step(transfer.Reserve, transfer.ReservationAdds(release)...)), RuleHold, release.Key},
		"one that could not be closed":  {batch("transfers/"+strings.Repeat("k", 4076), reserve), RuleHold, "transfers/k"},
		"one with the longest key":      {ops: batch("transfers/"+strings.Repeat("k", 4075), reserve)},
		"one outside the book":          {batch("other/1", reserve), RuleBookRequired, "other/1"},
		"an early void":                 {ops: batch("transfers/1", transfer.NewEarlyVoid())},
		"one outside any book":          {batch("other/1", transfer.NewEarlyVoid()), RuleBookRequired, "other/1"},
		"a void above the maximum":      {ops: batch("transfers/open+close", void)},
		"a void of nothing":             {batch("transfers/none+close", void), RuleHold, "transfers/none+close"},
		"a void of a decline":           {batch("transfers/declined+close", void), RuleHold, "transfers/declined+close"},
		"a void of a payment":           {batch("transfers/paid+close", void), RuleHold, "transfers/paid+close"},
		"a void under another key":      {batch("transfers/1", void), RuleHold, "transfers/1"},
		"a declined void":               {batch("transfers/open+close", declined(void)), RuleRecordFormat, "transfers/open+close"},
		"a payment as a closing":        {batch("transfers/open+close", private), RuleHold, "transfers/open+close"},
		"a payment from a held amount":  {pay(release, credit(bob, "50")), RuleHold, release.Key},
		"a partial capture":             {ops: capture(release, credit(child, "20"), credit(bob, "30"))},
		"a capture with counters":       {ops: capture(release, credit(child, "0"), credit(bob, "50"), credit(ann, "50"), credit(bank, "-50"))},
		"a capture above the hold":      {capture(release, credit(child, "-1"), credit(bob, "51")), RuleDecidedBy, "transfers/open+close"},
		"a capture that keeps the rest": {capture(debit(release.Key, "30"), credit(child, "0"), credit(bob, "30")), RuleHold, "transfers/open+close"},
		"a capture in another unit":     {capture(release, credit(child, "0"), credit(annUSD, "50")), RuleBalanced, "transfers/open+close"},
		"a capture without a maximum":   {capture(release, credit(child, "0"), credit(child, "50")), RuleMaximum, child},
	} {
		_, err := checkBatch(t, tc.ops)
		wantViolation(t, name, err, tc.rule, `"`+tc.key)
	}
}

func TestWriteIsConditionalOnItsKeys(t *testing.T) {
	private := applied(debit(ann, "5"), credit(bob, "5"))
	private.HasSubject = true
	void := step(transfer.Void, debit(child+"+held", "50"), credit(child, "50"))
	ops := slices.Concat(batch("transfers/1", private), []Op{{Key: ann, IsDelete: true}}, batch("transfers/open+close", void))

	got, err := checkBatch(t, ops)
	want := []Demand{{OpIndex: 0, Kind: NeverWritten}, {OpIndex: 1, Kind: NeverWritten}, {OpIndex: 4, Kind: ZeroBalance}, {OpIndex: 5, Kind: Absent}}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}

func TestOpeningState(t *testing.T) {
	value := func(key, text string) Op { return Op{Key: key, Value: []byte(text)} }
	reservation := batch("transfers/1", step(transfer.Reserve, transfer.ReservationAdds(debit(ann, "5"))...))[0]
	closing := batch("transfers/1+close", step(transfer.Void, debit(ann+"+held", "5"), credit(ann, "5")))[0]

	for name, tc := range map[string]struct {
		keys []Op
		rule Rule
	}{
		"a balance below its minimum": {keys: []Op{value(ann, "-5\n")}},
		"a document":                  {[]Op{value(ann, "{}")}, RuleOpeningState},
		"an encrypted balance":        {[]Op{{Key: ann, Value: []byte("5"), HasSubject: true}}, RuleOpeningState},
		"no unit":                     {[]Op{value("wallets/ann", "5")}, RuleOpeningState},
		"a held amount":               {[]Op{value(ann+"+held", "5")}, RuleOpeningState},
		"a foreign record":            {keys: []Op{value("transfers/1", "")}},
		"foreign rules":               {[]Op{value("transfers/+rules", "")}, RuleOpeningState},
		"a stray closing":             {[]Op{closing}, RuleOpeningState},
		"an open hold":                {[]Op{reservation}, RuleOpeningState},
		"a hold of a dropped book":    {keys: []Op{reservation, closing, value(ann+"+held", "0")}},
	} {
		s := Survey{Book: mustParse(t, wallets)}
		var errs []error
		for i := range tc.keys {
			errs = append(errs, s.Visit(&tc.keys[i]))
		}
		_, err := s.Finish()
		wantViolation(t, name, errors.Join(append(errs, err)...), tc.rule, tc.keys[0].Key)
	}
}

func BenchmarkCheckPayment(b *testing.B) {
	table, _ := new(Table).With(mustParse(b, wallets))
	w := Write{Ops: pay(debit(ann, "5"), credit(bob, "5")), IsBatch: true}
	for b.Loop() {
		if _, err := table.CheckWrite(w); err != nil {
			b.Fatal(err)
		}
	}
}
