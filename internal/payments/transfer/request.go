package transfer

import (
	"bytes"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
)

const (
	// MaxKeyBytes is the API's limit for a key.
	MaxKeyBytes = 4096
	// maxHoldKeyBytes leaves space for the longest key that derives from a reservation's.
	maxHoldKeyBytes = MaxKeyBytes - len(CloseSuffix+DataSuffix)
)

// A Request asks the node to decide a transfer, a sweep or a step of a hold. Its methods, except for Validate, need
// a valid request.
type Request struct {
	Key string // of the record, or of a hold's reservation
	// Adds has a reservation's debit, a capture's payments, or all adds of a transfer.
	Adds []Add
	Hold *Hold // nil for an ordinary transfer; its action can be Expire
	HoldOptions
	Sweep   *SweepRequest
	Data    json.RawMessage // valid JSON without lone surrogates, or nil for null; see CleanData
	Subject string
	Salt    string
}

// HoldOptions are the fields of a request's hold that its record does not store there.
type HoldOptions struct {
	UnixTime int64  `json:"unix_time,omitzero"` // the caller's clock, for an expiry; 0 if it is not stated
	Amount   string `json:"amount,omitzero"`    // of an increase
	Exceeds  bool   `json:"exceed,omitzero"`    // a final capture may take more than is left
	Forces   bool   `json:"force,omitzero"`     // an increase or an excess is a forced debit; it implies Exceeds
}

// NewSalt returns the salt of a new call.
func NewSalt() string {
	var salt [SaltBytes]byte
	rand.Read(salt[:]) // never fails
	return hex.EncodeToString(salt[:])
}

// surrogateEscapes matches an escaped backslash, a surrogate pair or half of one, in that order of preference.
var surrogateEscapes = regexp.MustCompile(`(?i)\\(\\|ud[89ab]..\\ud[c-f]..|ud[89a-f]..)`)

// CleanData returns a JSON text as the data of a Request. It replaces each half of a surrogate pair, which
// SQL engines reject.
func CleanData(text []byte) json.RawMessage {
	if string(text) == "null" {
		return nil
	}
	if !bytes.Contains(text, []byte(`\u`)) {
		return text
	}

	const replacement = `\ufffd`
	return surrogateEscapes.ReplaceAllFunc(text, func(escape []byte) []byte {
		if len(escape) == len(replacement) {
			return []byte(replacement)
		}
		return escape
	})
}

// Action returns the action of r's hold, or "" for an ordinary transfer.
func (r *Request) Action() string {
	if r.Hold == nil {
		return ""
	}
	return r.Hold.Action
}

// IsVoid reports whether r is a void or an expiry.
func (r *Request) IsVoid() bool { return r.Action() == Void || r.Action() == Expire }

// IsStep reports whether r is an increase or a partial capture.
func (r *Request) IsStep() bool { return r.Hold != nil && r.Hold.Step != "" }

// IsClosing reports whether r is a final capture, a void or an expiry.
func (r *Request) IsClosing() bool { return r.IsVoid() || (r.Action() == Capture && !r.IsStep()) }

// FollowsReservation reports whether r is a step of a hold other than its reservation.
func (r *Request) FollowsReservation() bool { return r.IsStep() || r.IsClosing() }

// RecordKey returns the key of r's record, unless r becomes an early void.
func (r *Request) RecordKey() string {
	switch {
	case r.IsStep():
		return r.Key + StepInfix + r.Hold.Step
	case r.IsClosing():
		return r.Key + CloseSuffix
	}
	return r.Key
}

// OutcomeKeys returns the keys whose values can give r its outcome.
func (r *Request) OutcomeKeys() []string {
	switch {
	case r.IsStep():
		return []string{r.Key, r.Key + CloseSuffix, r.RecordKey()}
	case r.IsClosing():
		return []string{r.Key, r.RecordKey()}
	}
	return []string{r.Key}
}

// Accounts returns the accounts that r names. The payer of a hold is only in its reservation.
func (r *Request) Accounts() []string {
	if r.Sweep != nil {
		return []string{r.Sweep.From, r.Sweep.To}
	}
	return Keys(r.Adds)
}

// Keys returns the key of each add.
func Keys(adds []Add) []string {
	keys := make([]string, len(adds))
	for i := range adds {
		keys[i] = adds[i].Key
	}
	return keys
}

// DataKey returns the key of r's data, if r has a subject.
func (r *Request) DataKey() string { return r.RecordKey() + DataSuffix }

// WrappedData returns the value under DataKey. The wrapper keeps a field of the data from being taken for a
// field of a record, such as its outcome.
func (r *Request) WrappedData() []byte {
	if r.Data == nil {
		return []byte(`{"data":null}`)
	}
	return fmt.Appendf(nil, `{"data":%s}`, r.Data)
}

// Validate returns the reason why r is invalid, or nil. The numbers of its adds must be in their shortest
// form. It does not check the name of the subject.
func (r *Request) Validate() error {
	if err := r.checkKey(); err != nil {
		return err
	}
	if !isSalt(r.Salt) {
		return fmt.Errorf("its salt must be %d bytes in lowercase hex", SaltBytes)
	}
	if !utf8.Valid(r.Data) {
		return errors.New("its data is not valid UTF-8")
	}

	for i := range r.Adds {
		if err := r.checkAdd(&r.Adds[i]); err != nil {
			return err
		}
	}
	if err := r.checkHoldFields(); err != nil {
		return err
	}
	if r.Sweep != nil {
		return r.checkSweep()
	}
	return r.checkAction()
}

func isSalt(text string) bool {
	return len(text) == hex.EncodedLen(SaltBytes) && strings.Trim(text, "0123456789abcdef") == ""
}

func (r *Request) checkKey() error {
	longestKey := r.Key
	if r.Subject != "" {
		longestKey += DataSuffix
	}

	switch {
	case r.Key == "":
		return errors.New("its key is empty")
	case strings.HasSuffix(r.Key, DataSuffix):
		return fmt.Errorf("its key %q ends in %s, which is reserved for the data of transfers", r.Key, DataSuffix)
	case r.Hold != nil && strings.HasSuffix(r.Key, CloseSuffix):
		return fmt.Errorf("its key %q ends in %s; give the key of the reservation", r.Key, CloseSuffix)
	case r.Hold != nil && len(r.Key) > maxHoldKeyBytes:
		return fmt.Errorf("the key %.50q has more than %d bytes", r.Key, maxHoldKeyBytes)
	case r.IsStep() && len(r.RecordKey()) > maxHoldKeyBytes:
		return fmt.Errorf("the key %.50q and the id of its step have more than %d bytes", r.Key, maxHoldKeyBytes-len(StepInfix))
	case len(longestKey) > MaxKeyBytes:
		return fmt.Errorf("the key %.50q has more than %d bytes", longestKey, MaxKeyBytes)
	}
	return nil
}

func (r *Request) checkAdd(add *Add) error {
	for _, number := range [...]string{add.Min, add.Max} {
		if number != "" && !isInteger(number) {
			return fmt.Errorf("a bound of %q is not a signed 128-bit integer", add.Key)
		}
	}

	switch {
	case add.Key == "" || !utf8.ValidString(add.Key):
		return fmt.Errorf("the key %q of an add is empty or not valid UTF-8", add.Key)
	case len(add.Key) > MaxKeyBytes:
		return fmt.Errorf("the key %.50q of an add has more than %d bytes", add.Key, MaxKeyBytes)
	case !isInteger(add.Amount):
		return fmt.Errorf("the amount of %q is missing, or is not a signed 128-bit integer", add.Key)
	case add.Min != "" && add.Max != "" && toBig(add.Min).Cmp(toBig(add.Max)) > 0:
		return fmt.Errorf("the minimum of %q exceeds its maximum", add.Key)
	case add.Force && !isNegative(add.Amount):
		return fmt.Errorf("the add to %q is forced, but only a debit can be", add.Key)
	case add.Key == r.Key || add.Key == r.RecordKey():
		return fmt.Errorf("%q is both its key and that of an add", add.Key)
	case r.Hold != nil && strings.HasSuffix(add.Key, HeldSuffix):
		return fmt.Errorf("the key %q of an add ends in %s; give the key of the account", add.Key, HeldSuffix)
	}
	return nil
}

func isInteger(text string) bool {
	_, err := integer.Parse([]byte(text))
	return err == nil
}

func isPositive(text string) bool { return isInteger(text) && text != "0" && !isNegative(text) }

// checkHoldFields rejects the fields of a hold that its action would ignore.
func (r *Request) checkHoldFields() error {
	isIncrease := r.Action() == Increase
	isFinalCapture := r.Action() == Capture && !r.IsStep()
	switch {
	case r.UnixTime != 0 && r.Action() != Expire:
		return errors.New("only an expiry has a time")
	case r.Amount != "" && !isIncrease:
		return errors.New("only an increase has an amount in its hold")
	case r.Exceeds && !isFinalCapture:
		return errors.New("only the final capture, which has no id of its own, can exceed its hold")
	case r.Forces && !isFinalCapture && !isIncrease:
		return errors.New("only an increase and the final capture can have force in their hold")
	case r.Hold == nil:
		return nil
	case r.Hold.Timeout != "" && r.Action() != Reserve:
		return errors.New("only a reservation has a timeout")
	}
	return r.Hold.checkStep()
}

// checkAction checks what r's action requires of its other fields.
func (r *Request) checkAction() error {
	switch sum := Sum(r.Adds); {
	case r.Hold == nil && len(r.Adds) < 2:
		return errors.New("it needs at least two adds: a debit and a credit")
	case r.Hold == nil && sum.Sign() != 0:
		return fmt.Errorf("its amounts sum to %v, and not to 0", sum)
	case r.Action() == Reserve:
		return r.checkReservation()
	case r.Action() == Increase && (len(r.Adds) > 0 || !isPositive(r.Amount)):
		return errors.New("an increase has no adds, and its amount is a positive 128-bit integer")
	case r.Action() == Capture && !isInteger(sum.String()):
		return fmt.Errorf("its amounts sum to %v, which is not a signed 128-bit integer", sum)
	case r.Action() == Capture && sum.Sign() <= 0:
		return fmt.Errorf("its amounts sum to %v, but must sum to the positive amount that it takes from the hold", sum)
	case r.IsVoid() && (len(r.Adds) > 0 || r.Subject != ""):
		return errors.New("a void has neither adds nor a subject")
	case r.Action() == Expire && r.Data != nil:
		return errors.New("an expiry has no data")
	case r.Hold != nil && !r.FollowsReservation():
		return fmt.Errorf("the action of its hold is %.50q, and not %s, %s, %s, %s or %s", r.Action(), Reserve, Increase, Capture, Void, Expire)
	}
	return nil
}

func (r *Request) checkReservation() error {
	if len(r.Adds) != 1 {
		return errors.New("a reservation has exactly one add, which is the debit of its payer")
	}

	debit := r.Adds[0]
	held := ReservationAdds(debit)[1]
	seconds, err := strconv.ParseInt(r.Hold.Timeout, 10, 64)
	switch {
	case debit.Change().Sign() >= 0:
		return fmt.Errorf("the amount of its debit is %s, but must be negative", debit.Amount)
	case !isInteger(held.Amount):
		return fmt.Errorf("the held amount %s is not a signed 128-bit integer", held.Amount)
	case len(held.Key) > MaxKeyBytes:
		return fmt.Errorf("the key %.50q of an add has more than %d bytes", held.Key, MaxKeyBytes)
	case err != nil || seconds < 1 || seconds > MaxTimeout:
		return fmt.Errorf("its timeout must be 1 to %d seconds, which is 100 years", MaxTimeout)
	}
	return nil
}
