package reconcile

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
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
	Key string `json:"key"`
	// Hold marks a call of a hold. Key is then the hold's key, and Adds has only those that its caller gives.
	Hold *Hold           `json:"hold,omitempty"`
	Adds []transfer.Add  `json:"adds"`
	Data json.RawMessage `json:"data,omitempty"`
	// Withheld is the group, unless that is GroupPay. The field makes scribe pay reject the transfer.
	Withheld TransferGroup `json:"withheld,omitempty"`
}

// A Hold is the hold of a request.
type Hold struct {
	transfer.Hold
	transfer.HoldOptions
}

// describeTransfers sets Row.Transfer for each record of w whose write has not reached the ledger.
func describeTransfers(w *write, books *accounts.Table, deferred deferredAccounts) {
	for i, r := range w.rows {
		isRecord := r.Op == client.OpPut && r.ContentType == integer.TransferContentType
		isInLedger := r.State == Appended || r.State == Reconciled || r.State == Retried
		if !isRecord || isInLedger {
			continue
		}
		record, err := transfer.Parse(r.Value)
		group := GroupReview
		if !canEmbed(record.Data) {
			record.Data = nil
		} else if err == nil {
			following := w.rows[i+1:]
			group = deferred.place(withStoredBounds(books.Find(r.Key()), record, following), classifyTransfer(record, r, following))
		}
		r.Transfer = &Transfer{Key: r.Key(), Adds: record.Adds, Data: record.Data}
		// A sweep stays an ordinary transfer, because sweeping again could pay another amount than its caller was told.
		if err == nil && record.Hold != nil {
			r.Transfer.reduceToCall(record)
		}
		if group != GroupPay {
			r.Transfer.Withheld = group
		}
	}
}

// reduceToCall removes what the node derives when the step of a hold in a valid record is repeated.
func (t *Transfer) reduceToCall(record *transfer.Record) {
	call := record.HoldRequest(t.Key)
	t.Key, t.Hold = call.Key, &Hold{*call.Hold, call.HoldOptions}
	t.Adds = append([]transfer.Add{}, call.Adds...) // Readers of the report expect an array.
}

// canEmbed reports whether data stays within the depth of package json inside a report. Otherwise one
// record would keep the report, or its line in a file, from being written.
func canEmbed(data json.RawMessage) bool {
	const enclosingLevels = 8
	return json.Valid(slices.Concat(bytes.Repeat([]byte("["), enclosingLevels), data, bytes.Repeat([]byte("]"), enclosingLevels)))
}

// classifyTransfer returns the group of the record in row r. following is the rest of r's write.
func classifyTransfer(t *transfer.Record, r *Row, following []*Row) TransferGroup {
	switch {
	case t.Outcome == transfer.Declined, r.State == Declined:
		return GroupDeclined
	case !hasMovedMoney(t, following):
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
func hasMovedMoney(t *transfer.Record, following []*Row) bool {
	if t.HasSubject && len(following) > 0 {
		following = following[1:] // the data
	}
	if len(t.Adds) < 2 || len(following) < len(t.Adds) {
		return false
	}
	return slices.EqualFunc(t.Adds, following[:len(t.Adds)], func(add transfer.Add, r *Row) bool {
		return add.Key == r.Key() && integer.IsBalance(r.ContentType)
	})
}
