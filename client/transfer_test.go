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
		IsWritten   bool `json:"is_written"`
	}
	readTable(t, "transfers.json", &vectors)
	for _, v := range vectors {
		requested := Transfer{Key: "transfers/1", Data: json.RawMessage(v.Request.Data)}
		for _, add := range v.Request.Adds {
			requested.Adds = append(requested.Adds, parseRecordedAdd(add))
		}
		request, err := newUnbalancedRequest(&requested)
		if err != nil {
			t.Fatalf("%s: %v", v.Name, err)
		}
		request.hold = v.Request.Hold
		got, err := request.resultOf(&Value{Data: []byte(v.Record), ContentType: v.ContentType}, nil)
		reason := transfer.Reason{Code: string(got.Reason.Code), Key: got.Reason.Key, Balance: decimalOrEmpty(got.Reason.Balance)}
		if err != nil || got.Outcome != v.Want || reason != v.Reason {
			t.Errorf("%s: got %s with %+v and %v, want %s with %+v", v.Name, got.Outcome, reason, err, v.Want, v.Reason)
		}

		written := request.applyingOps()
		if v.Want == TransferDeclined {
			written = request.decliningOps(got.Reason)
		}
		withoutSalt, _, _ := strings.Cut(string(written[0].Value), `"salt"`)
		if v.IsWritten && !strings.HasPrefix(v.Record, withoutSalt+`"salt"`) {
			t.Errorf("%s: the request writes %s", v.Name, written[0].Value)
		}
	}
}

func TestAmountVectors(t *testing.T) {
	var vectors []struct {
		Name, Principal, Want string
		Time                  int64
		Withheld              bool
		Adds                  []transfer.Add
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
		k := &amountCheck{stored: &Value{Time: time.UnixMicro(v.Time), Principal: v.Principal}, adds: v.Adds}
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
		if err := nameTransfers(t.Context(), sender{}, []*StatementLine{line}, entries); err != nil || line.TransferKey != v.Want {
			t.Errorf("%s: got %q and %v, want %q", v.Name, line.TransferKey, err, v.Want)
		}
	}
}

func TestTransferDataHasNoLoneSurrogates(t *testing.T) {
	adds := []TransferAdd{{Key: "a", Amount: big.NewInt(-1)}, {Key: "b", Amount: big.NewInt(1)}}
	const data = `{"\uD83C":"\udf55\ud83c\ud83c\udf55 \\ud83c \ud7ff"}`
	const want = `{"\ufffd":"\ufffd\ufffd\ud83c\udf55 \\ud83c \ud7ff"}`
	request, err := newTransferRequest(&Transfer{Key: "t", Adds: adds, Data: json.RawMessage(data)})
	if err != nil || string(request.data) != want {
		t.Errorf("got %+v, %v", request, err)
	}
}

// Package json accepts data of this depth, but not the record or the wrapper around it.
func TestTransferWithTheDeepestDataIsNoConflict(t *testing.T) {
	const maxDepth = 10_000
	adds := []TransferAdd{{Key: "a", Amount: big.NewInt(-1)}, {Key: "b", Amount: big.NewInt(1)}}
	data := json.RawMessage(strings.Repeat("[", maxDepth) + strings.Repeat("]", maxDepth))
	for _, subject := range []string{"", "ann"} {
		request, err := newTransferRequest(&Transfer{Key: "t", Adds: adds, Data: data, Subject: subject})
		testkit.NoError(t, err)
		record := &Value{Data: request.applyingOps()[0].Value, ContentType: integer.TransferContentType}
		got, err := request.resultOf(record, &Value{Data: request.wrappedData(), Subject: subject})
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
		"must have an amount": {Key: "t", Adds: []TransferAdd{debit, {Key: "b"}}},
		"128":                 {Key: "t", Adds: []TransferAdd{debit, {Key: "b", Amount: credit.Amount, Max: tooLarge}}},
		"not valid UTF-8":     {Key: "t", Adds: []TransferAdd{debit, {Key: "\xff", Amount: credit.Amount}}},
		"exceeds its maximum": {Key: "t", Adds: []TransferAdd{debit, {Key: "b", Amount: credit.Amount, Min: credit.Amount, Max: debit.Amount}}},
		"more than 4096":      {Key: strings.Repeat("t", 4092), Adds: valid.Adds, Subject: "ann"},
		"both its key":        {Key: "a", Adds: valid.Adds},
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
		"key is empty":        ValidateHoldKey(""),
		"ends in /data":       ValidateHoldKey("t/data"),
		"ends in +close":      reserve("t+close", add("a", -1), time.Hour),
		"more than 4085":      reserve(strings.Repeat("t", 4086), add("a", -1), time.Hour),
		"must be negative":    reserve("t", add("a", 0), time.Hour),
		"must have an amount": reserve("t", TransferAdd{Key: "a"}, time.Hour),
		"timeout is 0s":       reserve("t", add("a", -1), 0),
		"at most 100 years":   reserve("t", add("a", -1), longest+1),
		"ends in +held":       capture(add("a+held", 1)),
		"sum to 0":            capture(),
		"sum to -1":           capture(add("a", -1)),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// A missing subject key may be restored, so it must not turn other data into the same transfer.
func TestTransferDataThatCannotBeRead(t *testing.T) {
	adds := []TransferAdd{{Key: "a", Amount: big.NewInt(-1)}, {Key: "b", Amount: big.NewInt(1)}}
	request, err := newTransferRequest(&Transfer{Key: "t", Adds: adds, Data: "note", Subject: "ann"})
	if err != nil {
		t.Fatal(err)
	}
	record := &Value{Data: request.applyingOps()[0].Value, ContentType: integer.TransferContentType}
	if got, err := request.resultOf(record, &Value{KeyMissing: true}); err == nil {
		t.Errorf("a missing key gives %s", got.Outcome)
	}
	for name, dataEntry := range map[string]*Value{"deleted": nil, "lost": {KeyMissing: true, Lost: true}} {
		if got, err := request.resultOf(record, dataEntry); err != nil || got.Outcome != TransferAppliedBefore {
			t.Errorf("%s data gives %s, %v", name, got.Outcome, err)
		}
	}
}
