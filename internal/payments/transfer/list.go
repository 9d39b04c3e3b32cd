package transfer

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
)

// The limits of a list with two or more requests.
const (
	MaxListed      = 256
	MaxListedAdds  = 1000
	MaxListedBytes = 1 << 20 // of the requests, without the undecided keys
)

// MaxAdds limits the adds of one request, like the operations of a batch.
const MaxAdds = 10_000

// maxUndecided exceeds the keys of the longest list that a client takes, if its transfers are of usual size.
const maxUndecided = 100_000

// ErrTooLarge indicates a body that exceeds one of the limits above.
var ErrTooLarge = fmt.Errorf("a list can have at most %d transfers, %d adds and %d bytes, and a single transfer at most %d adds",
	MaxListed, MaxListedAdds, MaxListedBytes, MaxAdds)

// A List is the body of POST /v1/transfers.
type List struct {
	Requests []Request
	// IsSingle indicates a body that is one request, and not a list of one.
	IsSingle     bool
	Undecided    []string
	SkipRejected bool
}

// An InvalidError identifies the invalid request of a list.
type InvalidError struct {
	Index int
	Err   error
}

func (e *InvalidError) Error() string { return fmt.Sprintf("invalid transfer %d: %v", e.Index, e.Err) }

func (e *InvalidError) Unwrap() error { return e.Err }

// ParseList decodes and validates a body, and gives a salt to each request that has none. The requests can
// share memory with body. The error can be an *InvalidError, and can wrap ErrTooLarge.
//
// It decodes each field by itself, so that the deepest data is accepted in a list too.
func ParseList(body []byte) (*List, error) {
	if !utf8.Valid(body) {
		return nil, errors.New("the body is not valid UTF-8")
	}

	p := listParser{objectScanner: objectScanner{rest: body}}
	var single Request
	err := p.readFields("the body", func(name string) error {
		if slices.Contains([]string{"transfers", "undecided", "skip_rejected"}, name) {
			return p.readListField(name)
		}
		return p.readRequestField(&single, name)
	})

	// Generated clients send the unused arrays of either form, so an empty one indicates nothing.
	p.list.IsSingle = single.Key != "" || len(single.Adds) > 0 || single.Hold != nil || single.Sweep != nil || single.Data != nil || single.Subject != ""
	switch {
	case err != nil:
		return nil, err
	case len(bytes.TrimLeft(p.rest, whiteSpace)) > 0:
		return nil, errors.New(`the body has text after its object; send several transfers as {"transfers":[…]}`)
	case p.list.IsSingle && len(p.list.Requests) > 0:
		return nil, errors.New("the body has fields of both a transfer and a list")
	case p.list.IsSingle:
		return &p.list, p.addRequest(single)
	case len(p.list.Requests) == 0:
		return nil, errors.New(`the body must have the fields "key" and "adds" of a transfer, or a list of them in "transfers"`)
	}
	return &p.list, nil
}

// A listParser reads a body. Unlike a record, a request may not have unknown or repeated fields, because a
// mistyped bound would otherwise be ignored.
type listParser struct {
	objectScanner
	list        List
	adds        int // of all requests so far
	listedBytes int // likewise
}

var errSyntax = errors.New("the body is not valid JSON")

// readFields calls readValue with the name of each field of an object that is not null.
func (p *listParser) readFields(noun string, readValue func(name string) error) error {
	if !p.skip("{") {
		return fmt.Errorf("%s must be a JSON object", noun)
	}

	seen := make([]string, 0, 8)
	for isFirst := true; !p.skip("}"); isFirst = false {
		if !isFirst && !p.skip(",") {
			return errSyntax
		}
		name, err := p.readText("the name of a field")
		if err != nil || !p.skip(":") {
			return errSyntax
		}

		if p.skip("null") {
			continue
		}
		if slices.Contains(seen, name) {
			return fmt.Errorf("%s has the field %.50q twice", noun, name)
		}
		seen = append(seen, name)

		if err := readValue(name); err != nil {
			return err
		}
	}
	return nil
}

// readElements calls readValue for each element of an array.
func (p *listParser) readElements(name string, readValue func() error) error {
	if !p.skip("[") {
		return fmt.Errorf("%q must be an array", name)
	}

	for isFirst := true; !p.skip("]"); isFirst = false {
		if !isFirst && !p.skip(",") {
			return errSyntax
		}
		if err := readValue(); err != nil {
			return err
		}
	}
	return nil
}

func (p *listParser) readListField(name string) (err error) {
	switch name {
	case "transfers":
		return p.readElements(name, p.readListedRequest)
	case "undecided":
		return p.readElements(name, p.readUndecided)
	default:
		p.list.SkipRejected, err = p.readFlag(name)
		return err
	}
}

func (p *listParser) readUndecided() error {
	if len(p.list.Undecided) == maxUndecided {
		return fmt.Errorf("a list can name at most %d undecided keys; repeat the transfers without an outcome first", maxUndecided)
	}
	key, err := p.readText("an undecided key")
	p.list.Undecided = append(p.list.Undecided, key)
	return err
}

func (p *listParser) readListedRequest() error {
	index, left := len(p.list.Requests), len(p.rest)
	var r Request
	err := p.readFields("a transfer", func(name string) error { return p.readRequestField(&r, name) })
	if err == nil {
		err = p.addRequest(r)
	}
	if err != nil {
		return &InvalidError{index, err}
	}

	p.listedBytes += left - len(p.rest)
	if index > 0 && (index == MaxListed || p.adds > MaxListedAdds || p.listedBytes > MaxListedBytes) {
		return ErrTooLarge
	}
	return nil
}

func (p *listParser) addRequest(r Request) error {
	if r.Salt == "" {
		r.Salt = NewSalt()
	}
	p.list.Requests = append(p.list.Requests, r)
	return r.Validate()
}

func (p *listParser) readRequestField(r *Request, name string) (err error) {
	switch name {
	case "key", "key_b64":
		return p.readKey(r, name)
	case "adds":
		return p.readElements(name, func() error { return p.readAdd(r) })
	case "hold":
		r.Hold = new(Hold)
		return p.readFields(`"hold"`, func(name string) error { return p.readHoldField(r, name) })
	case "sweep":
		r.Sweep = new(SweepRequest)
		return p.readFields(`"sweep"`, func(name string) error { return p.readSweepField(r.Sweep, name) })
	case "data":
		data, err := p.readValue()
		if err != nil {
			return errors.New(`"data" is not valid JSON, or is nested more than 10,000 levels deep`)
		}
		r.Data = CleanData(data)
	case "subject":
		r.Subject, err = p.readText(`"subject"`)
		if err == nil && r.Subject == "" {
			// The caller expects encryption, and may have lost the name.
			return errors.New(`"subject" is empty; omit it to store the data in clear`)
		}
	case "salt":
		r.Salt, err = p.readText(`"salt"`)
	default:
		return fmt.Errorf(`the field %.50q is unknown; a transfer has "key", "adds", "hold", "sweep", "data", "subject" and "salt"`, name)
	}
	return err
}

func (p *listParser) readKey(r *Request, name string) (err error) {
	if r.Key != "" {
		return errors.New(`a transfer has either "key" or "key_b64"`)
	}
	r.Key, err = p.readText("a key")
	if err != nil || name == "key" {
		return err
	}

	key, err := base64.StdEncoding.DecodeString(r.Key)
	if err != nil {
		return errors.New(`"key_b64" is not valid base64`)
	}
	r.Key = string(key)
	return nil
}

func (p *listParser) readAdd(r *Request) error {
	if len(r.Adds) == MaxAdds {
		return ErrTooLarge
	}
	p.adds++

	var add Add
	err := p.readFields("an add", func(name string) (err error) {
		switch name {
		case "key":
			add.Key, err = p.readText("a key")
		case "amount":
			add.Amount, err = p.readNumber(name)
		case "min":
			add.Min, err = p.readNumber(name)
		case "max":
			add.Max, err = p.readNumber(name)
		case "if_exists":
			add.IfExists, err = p.readFlag(name)
		case "force":
			add.Force, err = p.readFlag(name)
		default:
			return fmt.Errorf(`the field %.50q is unknown; an add has "key", "amount", "min", "max", "if_exists" and "force"`, name)
		}
		return err
	})
	r.Adds = append(r.Adds, add)
	return err
}

func (p *listParser) readHoldField(r *Request, name string) (err error) {
	switch name {
	case "action":
		r.Hold.Action, err = p.readText(`"action"`)
	case "timeout":
		r.Hold.Timeout, err = p.readNumber(name)
	case "step":
		r.Hold.Step, err = p.readText(`"step"`)
		if err == nil && r.Hold.Step == "" {
			// The caller may have lost the id, and the capture would close the hold.
			return errors.New(`"step" is empty; omit it for the final capture`)
		}
	case "amount":
		r.Amount, err = p.readNumber(name)
	case "exceed":
		r.Exceeds, err = p.readFlag(name)
	case "force":
		r.Forces, err = p.readFlag(name)
	case "unix_time":
		text, _ := p.readNumber(name) // Any other value is no time either.
		r.UnixTime, err = strconv.ParseInt(text, 10, 64)
		if err != nil || r.UnixTime <= 0 {
			return errors.New(`"unix_time" must be a positive whole number of seconds`)
		}
	default:
		return fmt.Errorf(`the field %.50q is unknown; a hold has "action", "timeout", "step", "amount", "exceed", "force" and "unix_time"`, name)
	}
	return err
}

func (p *listParser) readSweepField(s *SweepRequest, name string) (err error) {
	switch name {
	case "from":
		s.From, err = p.readText("a key")
	case "to":
		s.To, err = p.readText("a key")
	case "up_to":
		s.UpTo, err = p.readNumber(name)
	default:
		return fmt.Errorf(`the field %.50q is unknown; a sweep has "from", "to" and "up_to"`, name)
	}
	return err
}

// readText rejects half of a surrogate pair, whose replacement would give two ids the same key.
func (p *listParser) readText(noun string) (string, error) {
	p.skip("")
	value, err := p.readValue()
	if err != nil {
		return "", errSyntax
	}
	if value[0] != '"' || !bytes.Equal(CleanData(value), value) {
		return "", fmt.Errorf("%s must be a string without half of a surrogate pair", noun)
	}
	return decodeString(value)
}

// readNumber returns the shortest form of an integer with or without quotes.
func (p *listParser) readNumber(name string) (string, error) {
	p.skip("")
	value, err := p.readValue()
	if err != nil {
		return "", errSyntax
	}

	number, err := integer.Parse(bytes.Trim(value, `"`))
	if err != nil {
		return "", fmt.Errorf("%q must be a signed 128-bit integer in the smallest unit, such as cents, and not %.50s", name, value)
	}
	return number.String(), nil
}

func (p *listParser) readFlag(name string) (bool, error) {
	if p.skip("true") {
		return true, nil
	}
	if p.skip("false") {
		return false, nil
	}
	return false, fmt.Errorf("%q must be true or false", name)
}

// AppendJSON appends r in the form that ParseList reads.
func (r *Request) AppendJSON(b []byte) []byte {
	if utf8.ValidString(r.Key) {
		b = appendQuoted(append(b, `{"key":`...), r.Key)
	} else {
		b = appendQuoted(append(b, `{"key_b64":`...), base64.StdEncoding.EncodeToString([]byte(r.Key)))
	}

	if len(r.Adds) > 0 {
		adds, _ := json.Marshal(r.Adds) // Strings and booleans always encode.
		b = append(append(b, `,"adds":`...), adds...)
	}
	if r.Hold != nil {
		hold, _ := json.Marshal(struct {
			Hold
			HoldOptions
		}{*r.Hold, r.HoldOptions})
		b = append(append(b, `,"hold":`...), hold...)
	}
	if r.Sweep != nil {
		sweep, _ := json.Marshal(r.Sweep)
		b = append(append(b, `,"sweep":`...), sweep...)
	}
	if r.Data != nil {
		b = append(append(b, `,"data":`...), r.Data...)
	}
	if r.Subject != "" {
		b = appendQuoted(append(b, `,"subject":`...), r.Subject)
	}
	return append(appendQuoted(append(b, `,"salt":`...), r.Salt), '}')
}

// UndecidedKey returns the form in which the field "undecided" names a key, which may not be UTF-8.
func UndecidedKey(key string) string { return strings.ToValidUTF8(key, "\ufffd") }
