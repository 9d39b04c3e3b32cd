package transfer

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
)

const (
	// DataSuffix follows the record's key in the key of data that has a subject.
	DataSuffix = "/data"
	// SaltBytes is the size of a record's salt.
	SaltBytes = 16
)

// The outcomes that a record can have.
const (
	Applied  = "applied"
	Declined = "declined"
)

// The outcomes that only a call can have.
const (
	AppliedBefore = "applied_before"
	Conflict      = "conflict"
)

// A Record is the stored form of a transfer. Encode it with Encode, and decode it with Parse.
type Record struct {
	Outcome    string          `json:"outcome"`
	Hold       *Hold           `json:"hold,omitempty"`  // nil for an ordinary transfer
	Sweep      *Sweep          `json:"sweep,omitempty"` // likewise
	Adds       []Add           `json:"adds"`
	Reason     *Reason         `json:"reason,omitempty"`
	Data       json.RawMessage `json:"data,omitempty"` // nil for null
	HasSubject bool            `json:"has_subject,omitempty"`
	// IsRestored marks a decline that a reconciliation has copied. Its reason need not hold at its seq.
	IsRestored bool   `json:"restored,omitempty"`
	Salt       string `json:"salt"`
}

// Encode returns the stored form. r.Data must be nil or valid JSON.
func (r Record) Encode() []byte {
	data := r.Data
	r.Data = nil
	if r.Adds == nil {
		r.Adds = []Add{} // null would count as omitted
	}
	text, _ := json.Marshal(r) // Strings and booleans always encode.
	if data == nil {
		return text
	}

	// The encoder would reject the deepest valid data, because it counts the record's own level too.
	salt := bytes.LastIndex(text, []byte(`"salt":`))
	return slices.Concat(text[:salt], []byte(`"data":`), data, []byte(","), text[salt:])
}

// An Add is a debit or a credit. Its numbers are in their shortest decimal form, and an absent bound is empty.
type Add struct {
	Key      string `json:"key"`
	Amount   string `json:"amount"`
	Min      string `json:"min,omitempty"`
	Max      string `json:"max,omitempty"`
	IfExists bool   `json:"if_exists,omitempty"`
	Force    bool   `json:"force,omitempty"`
}

// Limited returns a valid add in the form that package terms decides, without the bounds of its book.
func (a *Add) Limited() terms.Add {
	amount, _ := integer.Parse([]byte(a.Amount)) // Parse has checked it.
	return terms.Add{Amount: amount, Request: terms.ParseBounds(a.Min, a.Max), Limits: terms.Limits{IsForced: a.Force}}
}

// A Reason identifies the add for which a transfer was declined. With the code Voided, it has no add.
type Reason struct {
	Code    string `json:"code"`
	Key     string `json:"key,omitempty"`
	Balance string `json:"balance,omitempty"`
	// Bound and Source describe a violated bound. The records of 0.10.0 have neither.
	Bound  string `json:"bound,omitempty"`
	Source string `json:"source,omitempty"`
}

// NewReason returns the reason for the refusal of an add to a key that has a balance.
func NewReason(key string, balance integer.Int, r *terms.Refusal) Reason {
	return Reason{Code: r.Code, Key: key, Balance: balance.String(), Bound: r.Bound.String(), Source: r.Source}
}

// AppliedStart is the start of every applied record that Encode returns.
const AppliedStart = `{"outcome":"applied"`

// Decline returns the record that declines an encoded record with AppliedStart. Applying a command calls it, so
// its result is part of the meaning of the log, and no JSON library may choose the bytes.
func Decline(applied []byte, r Reason) []byte {
	b := append(make([]byte, 0, len(applied)+len(r.Key)+200), `{"outcome":"declined","reason":{"code":"`...)
	b = append(b, r.Code...)
	b = appendQuoted(append(b, `","key":`...), r.Key)
	for _, field := range [...][2]string{{"balance", r.Balance}, {"bound", r.Bound}, {"source", r.Source}} {
		if field[1] != "" {
			b = fmt.Appendf(b, `,"%s":"%s"`, field[0], field[1])
		}
	}
	return append(append(b, '}'), applied[len(AppliedStart):]...)
}

// MaxDeclineGrowth is the number of bytes by which Decline can lengthen a record, for a key of that size.
func MaxDeclineGrowth(keyBytes int) int { return 200 + len(`\u0000`)*keyBytes }

// appendQuoted appends a JSON string, and escapes only what JSON requires.
func appendQuoted(b []byte, text string) []byte {
	b = append(b, '"')
	for _, c := range []byte(text) {
		if c < ' ' || c == '"' || c == '\\' {
			b = fmt.Appendf(b, `\u%04x`, c)
		} else {
			b = append(b, c)
		}
	}
	return append(b, '"')
}

// MarkRestored returns a valid encoded record with the field of IsRestored, and its other bytes unchanged.
func MarkRestored(record []byte) []byte {
	end := bytes.LastIndexByte(record, '}')
	return slices.Concat(record[:end], []byte(`,"restored":true`), record[end:])
}

// HasRecordType reports whether a version can be a record, which is never encrypted.
func HasRecordType(contentType, subjectID string) bool {
	return contentType == integer.TransferContentType && subjectID == ""
}

// FirstAddSeq returns the seq at which the first add belongs, if the record is the entry recordSeq.
func (r *Record) FirstAddSeq(recordSeq uint64) uint64 {
	if r.HasSubject {
		return recordSeq + 2 // The data has an entry of its own.
	}
	return recordSeq + 1
}

// Claims reports whether the record in the entry recordSeq says that the entry seq has changed a key by
// that amount.
func (r *Record) Claims(recordSeq, seq uint64, key string, amount *big.Int) bool {
	first := r.FirstAddSeq(recordSeq)
	if r.Outcome != Applied || seq < first || seq-first >= uint64(len(r.Adds)) {
		return false
	}
	add := r.Adds[seq-first]
	return add.Key == key && add.Amount == amount.String()
}

// Change returns the amount of an add of a valid record.
func (a *Add) Change() *big.Int { return toBig(a.Amount) }

// CheckBounds returns an error if the ledger would not have let the add leave that balance.
func (a *Add) CheckBounds(balance *big.Int) error {
	if a.Min != "" && balance.Cmp(toBig(a.Min)) < 0 {
		return fmt.Errorf("the balance %v is below its minimum of %s", balance, a.Min)
	}
	if a.Max != "" && balance.Cmp(toBig(a.Max)) > 0 {
		return fmt.Errorf("the balance %v is above its maximum of %s", balance, a.Max)
	}
	return nil
}

func toBig(number string) *big.Int {
	if small, err := strconv.ParseInt(number, 10, 64); err == nil {
		return big.NewInt(small) // It is several times as fast.
	}
	n, _ := new(big.Int).SetString(number, 10) // Parse has checked it.
	return n
}

// isNegative reports whether an integer in its shortest form is below 0.
func isNegative(number string) bool { return strings.HasPrefix(number, "-") }

func negate(n *big.Int) string { return new(big.Int).Neg(n).String() }
