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

// A Request asks the node to decide a transfer or a step of a hold. Its methods, except for Validate, need
// a valid request.
type Request struct {
	Key string // of the record, or of a hold's reservation
	// Adds has a reservation's debit, a capture's payments, or all adds of a transfer.
	Adds     []Add
	Hold     *Hold           // nil for an ordinary transfer; its action can be Expire
	UnixTime int64           // the caller's clock, for an expiry; 0 if it is not stated
	Data     json.RawMessage // valid JSON without lone surrogates, or nil for null; see CleanData
	Subject  string
	Salt     string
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

// IsClosing reports whether r is a capture, a void or an expiry.
func (r *Request) IsClosing() bool { return r.IsVoid() || r.Action() == Capture }

// RecordKey returns the key of r's record, unless r becomes an early void.
func (r *Request) RecordKey() string {
	if r.IsClosing() {
		return r.Key + CloseSuffix
	}
	return r.Key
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

// NewRecord returns the record that applies r. A closing needs the applied record under r.Key, and can fail
// with ErrAboveHold.
func (r *Request) NewRecord(reservation *Record) (_ *Record, err error) {
	record := &Record{Outcome: Applied, Hold: r.recordedHold(), Adds: r.Adds, HasSubject: r.Subject != "", Salt: r.Salt}
	if !record.HasSubject {
		record.Data = r.Data
	}
	if r.Action() == Expire {
		record.Data = json.RawMessage(ExpiryData)
	}

	switch {
	case r.Action() == Reserve:
		record.Adds = ReservationAdds(r.Adds[0])
	case r.IsClosing():
		record.Adds, err = reservation.ClosingAdds(r.Adds)
	}
	if err != nil {
		return nil, err
	}
	return record, nil
}

// NewEarlyVoid returns the record of a void whose reservation has not arrived.
func (r *Request) NewEarlyVoid() *Record {
	record := NewEarlyVoid()
	record.Data, record.Salt = r.Data, r.Salt
	return &record
}

func (r *Request) recordedHold() *Hold {
	if r.Action() == Expire {
		return &Hold{Action: Void}
	}
	return r.Hold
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
	case add.Force && !strings.HasPrefix(add.Amount, "-"):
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

// checkAction checks what r's action requires of its other fields.
func (r *Request) checkAction() error {
	if r.Hold != nil && r.Hold.Timeout != "" && r.Action() != Reserve {
		return errors.New("only a reservation has a timeout")
	}
	if r.UnixTime != 0 && r.Action() != Expire {
		return errors.New("only an expiry has a time")
	}

	switch sum := Sum(r.Adds); {
	case r.Hold == nil && len(r.Adds) < 2:
		return errors.New("it needs at least two adds: a debit and a credit")
	case r.Hold == nil && sum.Sign() != 0:
		return fmt.Errorf("its amounts sum to %v, and not to 0", sum)
	case r.Action() == Reserve:
		return r.checkReservation()
	case r.Action() == Capture && sum.Sign() <= 0:
		return fmt.Errorf("its amounts sum to %v, but must sum to the positive amount that it takes from the hold", sum)
	case r.IsVoid() && (len(r.Adds) > 0 || r.Subject != ""):
		return errors.New("a void has neither adds nor a subject")
	case r.Action() == Expire && r.Data != nil:
		return errors.New("an expiry has no data")
	case r.Hold != nil && !r.IsClosing():
		return fmt.Errorf("the action of its hold is %.50q, and not %s, %s, %s or %s", r.Action(), Reserve, Capture, Void, Expire)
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
