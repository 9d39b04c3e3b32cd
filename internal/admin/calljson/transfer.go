package calljson

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// MaxTransfers is the limit of [client.Client.SubmitTransfers].
const MaxTransfers = 10_000

// A TransferFile is the content of a file for scribe pay.
type TransferFile struct {
	Transfers []client.Transfer
	Lines     []int // the line on which each transfer starts
	Withheld  int   // the transfers in the output of scribe reconcile that must not be submitted
	Unsettled int   // those of them that are not declines, and so need an operator
}

// ParseTransfers parses a sequence of JSON objects, which are transfers or lines of scribe reconcile.
// An error starts with the line on which the invalid object starts.
func ParseTransfers(text string) (*TransferFile, error) {
	in := input{rest: []byte(text), line: 1}
	if line := findInvalidUTF8(in.rest); line != 0 {
		return nil, fmt.Errorf("line %d: the transfers are not valid UTF-8", line)
	}
	file := new(TransferFile)
	for in.skipSpace() {
		object, err := in.readValue()
		if err != nil {
			return nil, err
		}
		if err := file.addObject(object); err != nil {
			return nil, locateError(object.line, err)
		}
	}
	return file, nil
}

// reportFields are the fields of a line of scribe reconcile --json that scribe pay reads.
type reportFields struct {
	LeafHash      value `json:"leaf_hash"`
	State         value `json:"state"`
	FormerCluster value `json:"former_cluster"`
	Dir           value `json:"dir"`
	Files         value `json:"files"`
	Transfer      value `json:"transfer"`
}

// isReport reports whether an object is a row or a summary of scribe reconcile. An object with adds is
// not, because skipping it would drop a transfer that an edit has merged into such a line.
func isReport(object value) bool {
	has := make(map[string]bool)
	hasAdds := false
	for name := range object.members() {
		has[strings.ToLower(name)] = true
		hasAdds = hasAdds || strings.EqualFold(name, "adds") // as the decoder matches names
	}
	isRow := has["leaf_hash"] && has["state"]
	isSummary := has["former_cluster"] || (has["dir"] && has["files"])
	return (isRow || isSummary) && !hasAdds
}

// addObject adds the transfer of an object, if that object has one to submit.
func (f *TransferFile) addObject(object value) error {
	if object.isArray() {
		return errors.New("unexpected JSON array: give one object after another, as scribe pay --help shows")
	}
	line := object.line
	isInReport := object.isObject() && isReport(object)
	if isInReport {
		var report reportFields
		lenient := decoder{ignoresUnknown: true} // Later versions may report more.
		if err := lenient.decode(object, "a row", &report); err != nil {
			return err
		}
		if report.Transfer.text == nil {
			return nil
		}
		object = report.Transfer
	}
	var fields transferFields
	bounded := decoder{maxElements: MaxBatchOps}
	if err := bounded.decode(object, "a transfer", &fields); err != nil {
		return err
	}
	if isInReport && fields.Withheld != "" {
		f.Withheld++
		if fields.Withheld != "declined" {
			f.Unsettled++
		}
		return nil
	}
	transfer, err := fields.toTransfer()
	if err != nil {
		return err
	}
	if len(f.Transfers) == MaxTransfers {
		return fmt.Errorf("the input exceeds the limit of %d transfers; split it", MaxTransfers)
	}
	f.Transfers = append(f.Transfers, transfer)
	f.Lines = append(f.Lines, line)
	return nil
}

type transferFields struct {
	Key   string      `json:"key"`
	Hold  *holdFields `json:"hold"`
	Sweep *struct {
		From string  `json:"from"`
		To   string  `json:"to"`
		UpTo Integer `json:"up_to"`
	} `json:"sweep"`
	Adds []struct {
		Key      string  `json:"key"`
		IfExists bool    `json:"if_exists"`
		Force    bool    `json:"force"`
		Amount   Integer `json:"amount"`
		Min      Integer `json:"min"`
		Max      Integer `json:"max"`
	} `json:"adds"`
	Data     json.RawMessage  `json:"data"`
	Subject  nullable[string] `json:"subject"`
	Withheld string           `json:"withheld"`
}

func (fields *transferFields) toTransfer() (client.Transfer, error) {
	if fields.Withheld != "" {
		return client.Transfer{}, fmt.Errorf("scribe reconcile has withheld it as %.20q; submit only the files named pay-*", fields.Withheld)
	}
	transfer := client.Transfer{Key: fields.Key, Data: fields.Data}
	if fields.Subject.present {
		if fields.Subject.value == nil || *fields.Subject.value == "" {
			return client.Transfer{}, errors.New("the subject is empty or null; omit it to store data that cannot be erased")
		}
		transfer.Subject = *fields.Subject.value
	}
	for i, add := range fields.Adds {
		if add.Amount.Int == nil {
			return client.Transfer{}, fmt.Errorf("adds[%d] has no amount", i)
		}
		transfer.Adds = append(transfer.Adds, client.TransferAdd{
			Key: add.Key, Amount: add.Amount.Int, Min: add.Min.Int, Max: add.Max.Int, IfExists: add.IfExists, Force: add.Force})
	}

	if s := fields.Sweep; s != nil {
		transfer.Sweep = &client.Sweep{From: s.From, To: s.To, UpTo: s.UpTo.Int}
	}

	var err error
	if fields.Hold != nil {
		transfer.Hold, err = fields.Hold.toStep()
	}
	return transfer, err
}

// TransferResult is the JSON form of a client.TransferResult, without its error.
type TransferResult struct {
	humanize.JSONKey
	Outcome   client.TransferOutcome `json:"outcome"`
	Seq       *uint64                `json:"seq,omitempty"`
	Balances  []string               `json:"balances,omitempty"`
	Swept     string                 `json:"swept,omitempty"`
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
	Bound   string      `json:"bound,omitempty"`
	Source  string      `json:"source,omitempty"`
}

// ToTransferResult converts the result of the transfer with the given key.
func ToTransferResult(key string, r *client.TransferResult) TransferResult {
	doc := TransferResult{JSONKey: humanize.KeyJSON(key), Outcome: r.Outcome, Seq: &r.Seq, Proven: ToProven(r.Proven)}
	if r.Swept != nil {
		doc.Swept = r.Swept.String()
	}

	switch r.Outcome {
	case client.TransferApplied:
		doc.Balances = strings.Fields(string(r.Receipt.Balances))
		doc.Committed = r.Receipt.Committed
	case client.TransferAppliedBefore:
		doc.AmountsUnproven = r.AmountsUnproven
	case client.TransferDeclined:
		balance, bound := Integer{r.Reason.Balance}, Integer{r.Reason.Bound}
		doc.Reason = &DeclineReason{Code: r.Reason.Code, Key: r.Reason.Key, Balance: balance.String(), Bound: bound.String(),
			Source: string(r.Reason.Source)}
	case client.TransferConflict:
		if r.Reason.Code != "" {
			doc.Reason = &DeclineReason{Code: r.Reason.Code}
		}
	case client.TransferUnknown:
		doc.Seq = nil
	}
	return doc
}

// Account is the JSON form of a client.Account.
type Account struct {
	humanize.JSONKey
	Balance string              `json:"balance"`
	Terms   client.AccountTerms `json:"terms"`
	Seq     uint64              `json:"seq"`
	Proven  *Proven             `json:"proven,omitempty"`
}

// ToAccount converts the account with the given key.
func ToAccount(key string, a *client.Account) Account {
	return Account{humanize.KeyJSON(key), a.Balance.String(), a.Terms, a.Seq, ToProven(a.Proven)}
}

// FindHeldBack returns the error of a list of which no transfer was sent, because no endpoint has passed
// the client's check. It returns nil for any other list.
func FindHeldBack(results []client.TransferResult) (err error) {
	for _, r := range results {
		if !errors.Is(r.Err, client.ErrNoTrustedEndpoint) || errors.As(r.Err, new(*client.OutcomeUnknownError)) {
			return nil
		}
		err = cmp.Or(err, r.Err)
	}
	return err
}
