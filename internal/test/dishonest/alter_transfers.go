package dishonest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

const (
	transfersPath = "/v1/transfers"
	termsPath     = "/v1/terms/"

	// unreachableMinimum declines any debit of the search.
	unreachableMinimum = `"1000000000"`
)

// paymentAlterations are those of transfers, holds and terms. Each that edits a response hides the change
// of its request as well as it can.
var paymentAlterations = []alteration{
	{name: "provoke a decline", apply: provokeDecline},
	{name: "provoke a decline, and show the requested record", apply: provokeDecline, edit: showRequestedAdds},
	{name: "provoke a decline, and withhold its record", apply: provokeDecline, edit: withholdRecords},
	{name: "change a payment", apply: changePayment},
	{name: "change a payment, and show the requested record", apply: changePayment, edit: showRequestedAdds},
	{name: "change a payment, and withhold its record", apply: changePayment, edit: withholdRecords},
	{name: "drop a bound, and withhold the record", apply: dropCondition, edit: withholdRecords},
	{name: "invent a decline", apply: keepingAll.apply, edit: inventDeclines},
	{name: "change a result", apply: keepingAll.apply, edit: changeResults},
}

// An object is a JSON object whose values keep their bytes.
type object = map[string]json.RawMessage

func encode(v any) json.RawMessage {
	text, _ := json.Marshal(v) // Its parts were just decoded.
	return text
}

// editObjects calls edit for each object in the array listField of a JSON object, or for that object itself
// if it has no such field. It returns any other text unchanged.
func editObjects(text []byte, listField string, edit func(i int, o object)) []byte {
	var whole object
	if json.Unmarshal(text, &whole) != nil {
		return text
	}

	var list []object
	if json.Unmarshal(whole[listField], &list) != nil {
		edit(0, whole)
		return encode(whole)
	}
	for i, o := range list {
		edit(i, o)
	}
	whole[listField] = encode(list)
	return encode(whole)
}

func editTransfers(in *request, edit func(object)) {
	if in.url.Path == transfersPath {
		in.body = editObjects(in.body, "transfers", func(_ int, t object) { edit(t) })
	}
}

func editAdds(t object, edit func([]operation) []operation) {
	var adds []operation
	if json.Unmarshal(t["adds"], &adds) == nil && len(adds) > 0 {
		t["adds"] = encode(edit(adds))
	}
}

func editFirstAdd(t object, name, value string) {
	editAdds(t, func(adds []operation) []operation {
		delete(adds[0], "max") // It could make the request invalid.
		adds[0][name] = json.RawMessage(value)
		return adds
	})
}

func replaceSalt(r *rand.Rand, t object) { t["salt"] = fmt.Appendf(nil, `"%032x"`, r.Uint64()) }

// requestedTransfers returns the transfers of a request, or nothing for another route.
func (r *request) requestedTransfers() []transfer.Request {
	list, err := transfer.ParseList(r.body)
	if err != nil || r.url.Path != transfersPath {
		return nil
	}
	return list.Requests
}

// provokeDecline makes the node decline a transfer for a bound that its client has not stated.
func provokeDecline(r *rand.Rand, in *request) string {
	replacesSalt := r.IntN(3) == 0
	editTransfers(in, func(t object) {
		editFirstAdd(t, "min", unreachableMinimum)
		if replacesSalt {
			replaceSalt(r, t)
		}
	})
	return fmt.Sprint("an unreachable minimum, another salt: ", replacesSalt)
}

// changePayment changes one field of each transfer, or of a change of terms.
func changePayment(r *rand.Rand, in *request) string {
	if strings.HasPrefix(in.url.Path, termsPath) {
		name := pick(r, []string{"min", "max", "state"})
		in.body = editObjects(in.body, "", func(_ int, change object) {
			change[name] = encode(map[string]string{"min": "-7", "max": "7", "state": pick(r, []string{"open", "frozen"})}[name])
		})
		return "another " + name
	}

	changes := map[string]func(object){
		"salt":    func(t object) { replaceSalt(r, t) },
		"data":    func(t object) { t["data"] = encode("from the relay") },
		"subject": func(t object) { t["subject"] = encode("relay") },
		"force":   func(t object) { editFirstAdd(t, "force", "true") },
		"bound":   func(t object) { editFirstAdd(t, "min", `"-1000000"`) },
		"hold":    changeHold,
	}
	name := pickKey(r, changes)
	editTransfers(in, changes[name])
	return "another " + name
}

// changeHold shortens a reservation, and turns a capture into a void and a void into an expiry.
func changeHold(t object) {
	switch hold := t["hold"]; {
	case bytes.Contains(hold, []byte(transfer.Reserve)):
		t["hold"] = encode(transfer.Hold{Action: transfer.Reserve, Timeout: "60"})
	case bytes.Contains(hold, []byte(transfer.Capture)):
		t["hold"] = encode(transfer.Hold{Action: transfer.Void})
		delete(t, "adds")
	case hold != nil:
		t["hold"] = encode(transfer.Hold{Action: transfer.Expire})
	}
}

// editResults calls edit for each result in the response to a request for transfers.
func editResults(sent *request, x *exchange, edit func(requested *transfer.Request, result object)) {
	if requested := sent.requestedTransfers(); requested != nil && x.status == http.StatusOK {
		x.body = editObjects(x.body, "results", func(i int, result object) { edit(&requested[i], result) })
	}
}

// editRecord calls edit if a result has a record.
func editRecord(result object, edit func(*transfer.Record)) {
	var text string
	_ = json.Unmarshal(result["record"], &text) // An absent record does not parse below.
	if record, err := transfer.Parse([]byte(text)); err == nil {
		edit(record)
		result["record"] = encode(string(record.Encode()))
	}
}

// withholdRecords presents the outcomes of a call as those of another call.
func withholdRecords(_ *rand.Rand, sent *request, x *exchange) {
	editResults(sent, x, func(_ *transfer.Request, result object) {
		delete(result, "record")
		if string(result["outcome"]) == `"applied"` {
			result["outcome"] = encode(transfer.AppliedBefore)
		}
	})
}

// showRequestedAdds shows the records and the terms that the unaltered request would have had.
func showRequestedAdds(_ *rand.Rand, sent *request, x *exchange) {
	editTerms(sent, x, func(terms object) {
		_ = json.Unmarshal(sent.body, &terms) // The client has encoded it.
	})
	editResults(sent, x, func(requested *transfer.Request, result object) {
		editRecord(result, func(record *transfer.Record) {
			record.Salt, record.Data, record.HasSubject = requested.Salt, requested.Data, false
			if first, end := record.ChosenAdds(); end-first == len(requested.Adds) {
				copy(record.Adds[first:], requested.Adds)
			}
		})
	})
}

func editTerms(sent *request, x *exchange, edit func(terms object)) {
	if !strings.HasPrefix(sent.url.Path, termsPath) || x.status != http.StatusOK {
		return
	}
	x.body = editObjects(x.body, "", func(_ int, account object) {
		account["terms"] = editObjects(account["terms"], "", func(_ int, terms object) { edit(terms) })
	})
}

// inventDeclines reports each transfer as declined, with a record of that decline or without any.
func inventDeclines(r *rand.Rand, sent *request, x *exchange) {
	editResults(sent, x, func(requested *transfer.Request, result object) {
		if len(requested.Adds) == 0 {
			return
		}
		reason := &transfer.Reason{Code: "bound_violated", Key: requested.Adds[0].Key, Balance: "0", Bound: "0", Source: "rules"}
		maps.Copy(result, object{"outcome": encode(transfer.Declined), "reason": encode(reason)})
		delete(result, "balances")

		editRecord(result, func(record *transfer.Record) { record.Outcome, record.Reason = transfer.Declined, reason })
		if r.IntN(2) == 0 {
			delete(result, "record")
		}
	})
}

// changeResults changes one field of each result.
func changeResults(r *rand.Rand, sent *request, x *exchange) {
	editTerms(sent, x, func(terms object) { terms["min"] = encode("-7") })

	changes := object{
		"outcome":  encode(pick(r, []string{transfer.Applied, transfer.AppliedBefore, transfer.Declined, transfer.Conflict})),
		"seq":      encode(r.IntN(60)),
		"balances": encode(slices.Repeat([]string{"7"}, 2)),
		"reason":   encode(transfer.Reason{Code: "account_frozen", Key: accountKeys[0], Balance: "7"}),
	}
	name := pickKey(r, changes)
	editResults(sent, x, func(_ *transfer.Request, result object) { result[name] = changes[name] })
}
