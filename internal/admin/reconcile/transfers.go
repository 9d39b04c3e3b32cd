package reconcile

import (
	"encoding/json"
	"slices"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/integer"
)

// A TransferGroup says what an operator can do with a lost transfer.
type TransferGroup string

// The groups. Only GroupPay may be submitted as it is.
const (
	GroupPay      TransferGroup = "pay"          // it was applied, and its record has all of its content
	GroupDeclined TransferGroup = "declined"     // its payer was told that no money has moved
	GroupSubject  TransferGroup = "with-subject" // it was applied, but its record lacks the subject and the data
	GroupReview   TransferGroup = "review"       // submitting it could pay twice, or pay what was never paid

	// GroupAfterSubject must not overtake an earlier transfer of GroupSubject, so it shares that group's files.
	GroupAfterSubject TransferGroup = "after-subject"
)

// A Transfer is the content of a lost transfer, in the form that scribe pay reads.
type Transfer struct {
	Key  string          `json:"key"`
	Adds []transferAdd   `json:"adds"`
	Data json.RawMessage `json:"data,omitempty"`
	// Withheld is the group, unless that is GroupPay. The field makes scribe pay reject the transfer.
	Withheld TransferGroup `json:"withheld,omitempty"`
}

type transferAdd struct {
	Key      string `json:"key"`
	Amount   string `json:"amount"`
	Min      string `json:"min,omitempty"`
	Max      string `json:"max,omitempty"`
	IfExists bool   `json:"if_exists,omitempty"`
}

// transferRecord is specified in docs/reference/format/transfer.md.
type transferRecord struct {
	Outcome    client.TransferOutcome `json:"outcome"`
	Adds       []transferAdd          `json:"adds"`
	Data       json.RawMessage        `json:"data"`
	HasSubject bool                   `json:"has_subject"`
}

// describeTransfers sets Row.Transfer for each record of w whose write has not reached the ledger.
func describeTransfers(w *write, deferred deferredAccounts) {
	for i, r := range w.rows {
		isRecord := r.Op == client.OpPut && r.ContentType == integer.TransferContentType
		isInLedger := r.State == Appended || r.State == Reconciled || r.State == Retried
		if !isRecord || isInLedger {
			continue
		}
		var record transferRecord
		group := GroupReview
		if err := json.Unmarshal(r.Value, &record); err == nil {
			group = deferred.place(record.Adds, record.classify(r, w.rows[i+1:]))
		}
		r.Transfer = &Transfer{Key: r.Key(), Adds: record.Adds, Data: record.Data}
		if group != GroupPay {
			r.Transfer.Withheld = group
		}
	}
}

// classify returns the group of the record in row r. following is the rest of r's write.
func (t *transferRecord) classify(r *Row, following []*Row) TransferGroup {
	switch {
	case t.Outcome == client.TransferDeclined, r.State == Declined:
		return GroupDeclined
	case t.Outcome != client.TransferApplied, !t.hasMovedMoney(following):
		// Any writer can store such a value, and name balances that its access key cannot change.
		return GroupReview
	case r.Since != nil && r.Since.Op == client.OpDelete:
		// The deleted record may have been that of a redelivery, which has paid.
		return GroupReview
	case r.KeyB64 != nil:
		// JSON would change the key, and with it the transfer's identity.
		return GroupReview
	case t.HasSubject:
		return GroupSubject
	}
	return GroupPay
}

// hasMovedMoney reports whether the rows that follow the record are the results of its adds.
func (t *transferRecord) hasMovedMoney(following []*Row) bool {
	if t.HasSubject && len(following) > 0 {
		following = following[1:] // the data
	}
	if len(t.Adds) < 2 || len(following) < len(t.Adds) {
		return false
	}
	return slices.EqualFunc(t.Adds, following[:len(t.Adds)], func(add transferAdd, r *Row) bool {
		return add.Key == r.Key() && integer.IsBalance(r.ContentType)
	})
}
