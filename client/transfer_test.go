package client

import (
	"cmp"
	"encoding/json"
	"math"
	"math/big"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// readTable decodes a table that all clients share.
func readTable(t *testing.T, name string, table any) {
	text, err := os.ReadFile("../sdk/testdata/" + name)
	testkit.NoError(t, err)
	testkit.NoError(t, json.Unmarshal(text, table))
}

func TestTransferVectors(t *testing.T) {
	var vectors []struct {
		Name    string
		Request struct {
			Hold *transfer.Hold
			Adds []transfer.Add
			Data string
		}
		ContentType string `json:"content_type"`
		Record      string
		Want        TransferOutcome
		Reason      transfer.Reason
	}
	readTable(t, "transfers.json", &vectors)
	for _, v := range vectors {
		call := &transferCall{Request: transfer.Request{Key: "t", Adds: v.Request.Adds, Hold: v.Request.Hold,
			Data: transfer.CleanData([]byte(v.Request.Data)), Salt: transfer.NewSalt()}}
		stored := &Value{Data: []byte(v.Record), ContentType: v.ContentType}
		values := storedValues{"t": stored}

		// The vector has all adds of the record, of which a step of a hold sends only some.
		switch adds := v.Request.Adds; {
		case call.Action() == transfer.Reserve:
			call.Adds = adds[:1]
		case call.IsClosing() && len(adds) > 0:
			call.Adds = adds[2:]
			reservation := transfer.Record{Outcome: transfer.Applied, Hold: &transfer.Hold{Action: transfer.Reserve, Timeout: "1"},
				Adds: transfer.ReservationAdds(transfer.Add{Key: adds[1].Key, Amount: adds[0].Amount}), Salt: transfer.NewSalt()}
			values = storedValues{"t": recordValue(&reservation), call.RecordKey(): stored}
		}

		got, err := deriveResult(call, values)
		reason := transfer.Reason{Code: string(got.Reason.Code), Key: got.Reason.Key, Balance: decimalOrEmpty(got.Reason.Balance),
			Bound: decimalOrEmpty(got.Reason.Bound), Source: string(got.Reason.Source)}
		hasOtherReason := got.Outcome == TransferDeclined && reason != v.Reason // holds.json has those of conflicts.
		if err != nil || got.Outcome != v.Want || hasOtherReason {
			t.Errorf("%s: got %s with %+v and %v, want %s with %+v", v.Name, got.Outcome, reason, err, v.Want, v.Reason)
		}
	}
}

func recordValue(r *transfer.Record) *Value {
	return &Value{Data: r.Encode(), ContentType: integer.TransferContentType}
}

func deriveResult(call *transferCall, values storedValues) (TransferResult, error) {
	found, err := call.findOutcome(values)
	if err != nil {
		return TransferResult{}, err
	}
	return call.resultFor(found, values)
}

// newRedelivery returns a call for a transfer of 1 with data, and the record of an earlier call that has applied it.
func newRedelivery(t *testing.T, data any, subject string) (*transferCall, *transfer.Record) {
	adds := []TransferAdd{{Key: "a", Amount: big.NewInt(-1)}, {Key: "b", Amount: big.NewInt(1)}}
	call, err := (&Transfer{Key: "t", Adds: adds, Data: data, Subject: subject}).newCall()
	testkit.NoError(t, err)

	record, err := call.NewRecord(transfer.Basis{})
	testkit.NoError(t, err)
	record.Adds = slices.Clone(record.Adds)
	record.Salt = transfer.NewSalt()
	return call, record
}

func TestOwnRecordThatIsPresentedAsAnothers(t *testing.T) {
	decline := func(r *transfer.Record) {
		r.Outcome, r.Reason = transfer.Declined, &transfer.Reason{Code: terms.AccountFrozen, Key: "a", Balance: "0"}
	}
	for name, tc := range map[string]struct {
		alter func(*transfer.Record)
		want  TransferOutcome // empty for a forgery
	}{
		"exact":            {func(*transfer.Record) {}, TransferAppliedBefore},
		"another bound":    {func(r *transfer.Record) { r.Adds[0].Min = "-5" }, ""},
		"forced":           {func(r *transfer.Record) { r.Adds[0].Force = true }, ""},
		"other data":       {func(r *transfer.Record) { r.Data = []byte("1") }, ""},
		"decline":          {decline, ""},
		"restored decline": {func(r *transfer.Record) { decline(r); r.IsRestored = true }, TransferDeclined},
	} {
		call, record := newRedelivery(t, nil, "")
		record.Salt = call.Salt
		tc.alter(record)
		got, err := deriveResult(call, storedValues{"t": recordValue(record)})
		if got.Outcome != tc.want || Refused(err) != (tc.want == "") {
			t.Errorf("%s: got %q and %v, want %q", name, got.Outcome, err, tc.want)
		}
	}
}

func TestDeclineVectors(t *testing.T) {
	var vectors []struct {
		Name, Record string
		Previous     *struct {
			Value       string
			ContentType string `json:"content_type"`
		}
		IsExplained bool `json:"is_explained"`
	}
	readTable(t, "declines.json", &vectors)
	for _, v := range vectors {
		record, err := transfer.Parse([]byte(v.Record))
		testkit.NoError(t, err)

		account, own := openingBalance{balance: new(big.Int)}, terms.Terms{}
		if v.Previous != nil {
			account, own = openingBalance{balance: parseBalance(v.Previous.Value), isLive: true}, terms.Of(v.Previous.ContentType)
		}
		if got := isExplained(record, account, own); got != v.IsExplained {
			t.Errorf("%s: explained %v, want %v", v.Name, got, v.IsExplained)
		}
	}
}

func TestTermsVectors(t *testing.T) {
	var vectors struct {
		ContentTypes []struct {
			ContentType string `json:"content_type"`
			Want        AccountTerms
		} `json:"content_types"`
		Changes []struct {
			Terms  AccountTerms
			Change json.RawMessage
			Want   *AccountTerms
		}
	}
	readTable(t, "terms.json", &vectors)
	for _, v := range vectors.ContentTypes {
		if got := TermsOf(v.ContentType); got != v.Want {
			t.Errorf("%q: got %+v, want %+v", v.ContentType, got, v.Want)
		}
	}

	for _, v := range vectors.Changes {
		state, err := terms.ParseState(string(v.Terms.State))
		testkit.NoError(t, err)
		change, err := terms.ParseChange(v.Change)
		testkit.NoError(t, err)

		got, isAllowed := change.Apply(terms.Terms{Bounds: terms.ParseBounds(v.Terms.Min, v.Terms.Max), State: state})
		if isAllowed != (v.Want != nil) || (isAllowed && newAccountTerms(got) != *v.Want) {
			t.Errorf("%+v with %s: got %v and %v, want %+v", v.Terms, v.Change, got, isAllowed, v.Want)
		}
	}
}

func TestAmountVectors(t *testing.T) {
	var vectors []struct {
		Name, Principal, Want string
		Time                  int64
		Withheld              bool
		Adds, Requested       []transfer.Add
		Entries               []*struct {
			Key, Principal, Value, Previous string
			ContentType                     string `json:"content_type"`
			Time                            int64
		}
	}
	readTable(t, "transfer_amounts.json", &vectors)
	for _, v := range vectors {
		entries, preceding := make(map[uint64]*Entry), make(map[string]openingBalance)
		for i, e := range slices.Backward(v.Entries) {
			if e != nil {
				entries[uint64(i)] = &Entry{Key: e.Key, Value: []byte(e.Value), HasValue: true, ContentType: e.ContentType,
					Time: time.UnixMicro(e.Time), Principal: e.Principal}
				preceding[e.Key] = openingBalance{parseOperand([]byte(cmp.Or(e.Previous, "0")), false).balance, e.Previous != ""}
			}
		}
		k := &amountCheck{stored: &Value{Time: time.UnixMicro(v.Time), Principal: v.Principal}, adds: v.Adds, requested: v.Requested}
		if v.Requested == nil {
			k.requested = v.Adds
		}
		k.bind(entries)
		err := k.checkBalances()
		if err == nil && !v.Withheld {
			err = k.checkChanges(func(key string, _ *big.Int) (openingBalance, error) { return preceding[key], nil })
		}
		if Refused(err) != (v.Want == "contradicted") || k.isProven != (v.Want == "proven") {
			t.Errorf("%s: proven %v with %v, want %s", v.Name, k.isProven, err, v.Want)
		}
	}
}

func TestStatementTransferVectors(t *testing.T) {
	var vectors []struct {
		Name, Want string
		Batch      Batch
		Line       struct {
			Seq         uint64
			Key, Amount string
		}
		Records []struct {
			Seq         uint64
			Key, Value  string
			ContentType string `json:"content_type"`
		}
	}
	readTable(t, "statement_transfers.json", &vectors)
	for _, v := range vectors {
		entries := make(map[uint64]*Entry)
		for _, r := range v.Records {
			entries[r.Seq] = &Entry{Seq: r.Seq, Key: r.Key, ContentType: r.ContentType, Value: []byte(r.Value), HasValue: true}
		}
		line := &StatementLine{Seq: v.Line.Seq, Amount: parseBalance(v.Line.Amount), Entry: &Entry{Key: v.Line.Key, Batch: v.Batch}}
		transfers := &pageTransfers{entries: entries, byLine: make(map[uint64]*storedRecord)}
		if err := transfers.nameTransfers(t.Context(), sender{}, []*StatementLine{line}); err != nil || line.TransferKey != v.Want {
			t.Errorf("%s: got %q and %v, want %q", v.Name, line.TransferKey, err, v.Want)
		}
	}
}

func TestTransferDataHasNoLoneSurrogates(t *testing.T) {
	const data = `{"\uD83C":"\udf55\ud83c\ud83c\udf55 \\ud83c \ud7ff"}`
	const want = `{"\ufffd":"\ufffd\ufffd\ud83c\udf55 \\ud83c \ud7ff"}`
	if call, _ := newRedelivery(t, json.RawMessage(data), ""); string(call.Data) != want {
		t.Errorf("got %s", call.Data)
	}
}

// Package json accepts data of this depth, but not the record or the wrapper around it.
func TestTransferWithTheDeepestDataIsNoConflict(t *testing.T) {
	const maxDepth = 10_000
	data := json.RawMessage(strings.Repeat("[", maxDepth) + strings.Repeat("]", maxDepth))
	for _, subject := range []string{"", "ann"} {
		call, record := newRedelivery(t, data, subject)
		got, err := deriveResult(call, storedValues{"t": recordValue(record), "t/data": {Data: call.WrappedData(), Subject: subject}})
		if err != nil || got.Outcome != TransferAppliedBefore {
			t.Errorf("with the subject %q: got %s and %v", subject, got.Outcome, err)
		}
	}
}

func TestGroupPlaces(t *testing.T) {
	places := []stateproof.KeyAt{{}, {}, {Before: 1}, {Before: 1 + maxPlaceGap}}
	for offset := uint64(0); offset <= stateproof.MaxFollowing+1; offset++ {
		places = append(places, stateproof.KeyAt{Before: 2 + 2*maxPlaceGap + offset})
	}
	if got, want := groupPlaces(places), []int{0, 2, 4, len(places) - 1, len(places)}; !slices.Equal(got, want) {
		t.Errorf("the groups start at %v, want %v", got, want)
	}
}

func TestInvalidTransfersAreNotSent(t *testing.T) {
	c, err := New([]string{"http://127.0.0.1:1"}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	debit := TransferAdd{Key: "a", Amount: big.NewInt(-1)}
	credit := TransferAdd{Key: "b", Amount: big.NewInt(1)}
	valid := Transfer{Key: "t", Adds: []TransferAdd{debit, credit}}
	tooLarge := new(big.Int).Lsh(big.NewInt(1), 127)
	for want, invalid := range map[string]Transfer{
		"key is empty":        {Adds: valid.Adds},
		"ends in /data":       {Key: "t/data", Adds: valid.Adds},
		"at least two adds":   {Key: "t", Adds: []TransferAdd{{Key: "a", Amount: new(big.Int)}}},
		"sum to -1":           {Key: "t", Adds: []TransferAdd{debit, credit, debit}},
		"is missing":          {Key: "t", Adds: []TransferAdd{debit, {Key: "b"}}},
		"128":                 {Key: "t", Adds: []TransferAdd{debit, {Key: "b", Amount: credit.Amount, Max: tooLarge}}},
		"not valid UTF-8":     {Key: "t", Adds: []TransferAdd{debit, {Key: "\xff", Amount: credit.Amount}}},
		"exceeds its maximum": {Key: "t", Adds: []TransferAdd{debit, {Key: "b", Amount: credit.Amount, Min: credit.Amount, Max: debit.Amount}}},
		"more than 4096":      {Key: strings.Repeat("t", 4092), Adds: valid.Adds, Subject: "ann"},
		"both its key":        {Key: "a", Adds: valid.Adds},
		"the limit is 10000":  {Key: "t", Adds: slices.Repeat(valid.Adds, 5001)},
		"only a debit":        {Key: "t", Adds: []TransferAdd{debit, {Key: "b", Amount: credit.Amount, Force: true}}},
		"only a reservation":  {Key: "t", Hold: &HoldStep{Action: HoldVoid, Timeout: time.Hour}},
		"action of its hold":  {Key: "t", Hold: &HoldStep{}},
		"data is not JSON":    {Key: "t", Adds: valid.Adds, Data: math.NaN()},
	} {
		if _, err := c.SubmitTransfer(t.Context(), invalid); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("SubmitTransfer: got %v, want %q", err, want)
		}
		_, err := c.SubmitTransfers(t.Context(), []Transfer{valid, invalid})
		if err == nil || !strings.Contains(err.Error(), "transfer 1") || !strings.Contains(err.Error(), want) {
			t.Errorf("SubmitTransfers: got %v, want %q for transfer 1", err, want)
		}
	}
	if _, err := c.SubmitTransfers(t.Context(), make([]Transfer, maxTransfers+1)); err == nil || !strings.Contains(err.Error(), "limit") {
		t.Errorf("too many transfers: %v", err)
	}
}

func TestInvalidHoldsAreRejected(t *testing.T) {
	add := func(key string, amount int64) TransferAdd { return TransferAdd{Key: key, Amount: big.NewInt(amount)} }
	reserve := func(key string, debit TransferAdd, timeout time.Duration) error {
		return (&Reservation{Key: key, Debit: debit, Timeout: timeout}).Validate()
	}
	capture := func(adds ...TransferAdd) error { return (&Transfer{Key: "t", Adds: adds}).ValidateCapture() }
	const longest = transfer.MaxTimeout * time.Second

	testkit.NoError(t, reserve(strings.Repeat("t", 4085), add("a", -1), longest))
	testkit.NoError(t, capture(add("a", 2), add("b", -1)))
	for want, err := range map[string]error{
		"key is empty":      ValidateHoldKey(""),
		"ends in /data":     ValidateHoldKey("t/data"),
		"ends in +close":    reserve("t+close", add("a", -1), time.Hour),
		"more than 4085":    reserve(strings.Repeat("t", 4086), add("a", -1), time.Hour),
		"must be negative":  reserve("t", add("a", 0), time.Hour),
		"is missing":        reserve("t", TransferAdd{Key: "a"}, time.Hour),
		"timeout is 0s":     reserve("t", add("a", -1), 0),
		"at most 100 years": reserve("t", add("a", -1), longest+1),
		"ends in +held":     capture(add("a+held", 1)),
		"sum to 0":          capture(),
		"sum to -1":         capture(add("a", -1)),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// A missing subject key may be restored, so it must not turn other data into the same transfer.
func TestTransferDataThatCannotBeRead(t *testing.T) {
	call, record := newRedelivery(t, "note", "ann")
	if got, err := deriveResult(call, storedValues{"t": recordValue(record), "t/data": {KeyMissing: true}}); err == nil {
		t.Errorf("a missing key gives %s", got.Outcome)
	}
	for name, dataEntry := range map[string]*Value{"deleted": nil, "lost": {KeyMissing: true, Lost: true}} {
		if got, err := deriveResult(call, storedValues{"t": recordValue(record), "t/data": dataEntry}); err != nil || got.Outcome != TransferAppliedBefore {
			t.Errorf("%s data gives %s, %v", name, got.Outcome, err)
		}
	}
}
