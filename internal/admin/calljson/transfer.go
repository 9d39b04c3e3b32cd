package calljson

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// ParseTransfer parses a transfer. It rejects unknown fields, which could be mistyped bounds.
func ParseTransfer(object []byte) (client.Transfer, error) {
	decoder := json.NewDecoder(bytes.NewReader(object))
	decoder.DisallowUnknownFields()
	var fields struct {
		Key  exactText `json:"key"`
		Adds []struct {
			Key      exactText `json:"key"`
			IfExists bool      `json:"if_exists"`
			Amount   Integer   `json:"amount"`
			Min      Integer   `json:"min"`
			Max      Integer   `json:"max"`
		} `json:"adds"`
		Data     json.RawMessage     `json:"data"`
		Subject  nullable[exactText] `json:"subject"`
		Withheld string              `json:"withheld"`
	}
	err := decoder.Decode(&fields)
	if mistyped, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return client.Transfer{}, fmt.Errorf("unexpected JSON %s: give one object after another, as scribe pay --help shows", mistyped.Value)
	}
	if err != nil {
		return client.Transfer{}, err
	}
	if fields.Withheld != "" {
		return client.Transfer{}, fmt.Errorf("scribe reconcile has withheld it as %.20q; submit only the files named pay-*", fields.Withheld)
	}
	transfer := client.Transfer{Key: string(fields.Key), Data: fields.Data}
	if fields.Subject.present {
		if fields.Subject.value == nil || *fields.Subject.value == "" {
			return client.Transfer{}, errors.New("the subject is empty or null; omit it to store data that cannot be erased")
		}
		transfer.Subject = string(*fields.Subject.value)
	}
	for _, add := range fields.Adds {
		transfer.Adds = append(transfer.Adds,
			client.TransferAdd{Key: string(add.Key), Amount: add.Amount.Int, Min: add.Min.Int, Max: add.Max.Int, IfExists: add.IfExists})
	}
	return transfer, nil
}

// TransferResult is the JSON form of a client.TransferResult, without its error.
type TransferResult struct {
	humanize.JSONKey
	Outcome   client.TransferOutcome `json:"outcome"`
	Seq       *uint64                `json:"seq,omitempty"`
	Balances  []string               `json:"balances,omitempty"`
	Reason    *DeclineReason         `json:"reason,omitempty"`
	Proven    *Proven                `json:"proven,omitempty"`
	Committed bool                   `json:"committed,omitempty"`

	AmountsUnproven bool `json:"amounts_unproven,omitempty"`
}

// DeclineReason is the JSON form of a client.DeclineReason.
type DeclineReason struct {
	Code    client.Code `json:"code"`
	Key     string      `json:"key"`
	Balance string      `json:"balance,omitempty"`
}

// ToTransferResult converts the result of the transfer with the given key.
func ToTransferResult(key string, r *client.TransferResult) TransferResult {
	doc := TransferResult{JSONKey: humanize.KeyJSON(key), Outcome: r.Outcome, Seq: &r.Seq, Proven: ToProven(r.Proven)}
	switch r.Outcome {
	case client.TransferApplied:
		doc.Balances = strings.Fields(string(r.Receipt.Balances))
		doc.Committed = r.Receipt.Committed
	case client.TransferAppliedBefore:
		doc.AmountsUnproven = r.AmountsUnproven
	case client.TransferDeclined:
		balance := Integer{r.Reason.Balance}
		doc.Reason = &DeclineReason{Code: r.Reason.Code, Key: r.Reason.Key, Balance: balance.String()}
	case client.TransferUnknown:
		doc.Seq = nil
	}
	return doc
}
