package gateway

import (
	"github.com/scribe-ledger/scribe/internal/admin/calljson"
	"github.com/scribe-ledger/scribe/internal/security/position"
	"github.com/scribe-ledger/scribe/tlog"
	"unicode/utf8"
)

// An amount is an integer in a string. A JSON number is rejected, because it may have been rounded, and
// because JavaScript encodes NaN as null, which would remove a bound.
type amount struct{ value calljson.Integer }

func (a *amount) UnmarshalText(text []byte) error { return a.value.Set(string(text)) }

func (a amount) MarshalText() ([]byte, error) { return []byte(a.value.String()), nil }

// DescribeJSON implements calljson.Scalar.
func (*amount) DescribeJSON() string { return "a string with a decimal integer of at most 128 bits" }

// joinKey returns a key or a bound that is given as text or as base64.
func joinKey(field, text string, decoded []byte) (string, error) {
	if text != "" && len(decoded) > 0 {
		return "", badRequest("%s cannot be combined with %[1]s_b64", field)
	}
	key := text + string(decoded)
	if len(key) > tlog.MaxKeyBytes {
		return "", badRequest("%s has more than %d bytes", field, tlog.MaxKeyBytes)
	}
	return key, nil
}

func checkKey(key string) error {
	if key == "" || len(key) > tlog.MaxKeyBytes {
		return badRequest("a key must have from 1 to %d bytes", tlog.MaxKeyBytes)
	}
	return nil
}

func checkPosition(field, text string) error {
	if _, ok := position.Parse(text); text != "" && !ok {
		return badRequest("%s is not a position that the gateway has returned", field)
	}
	return nil
}

// lastSeqOf converts the optional as_of, which counts entries, to the last seq of that state.
func lastSeqOf(asOf *int64) (*uint64, error) {
	if asOf == nil {
		return nil, nil
	}
	if *asOf < 1 {
		return nil, badRequest("as_of must be at least 1; omit it to read the newest state")
	}
	return new(uint64(*asOf - 1)), nil
}

// content is the value of a version in a response, or the reason why it has none.
type content struct {
	ContentType string  `json:"content_type,omitempty"`
	Value       *string `json:"value,omitempty"`
	ValueB64    []byte  `json:"value_b64,omitempty"`
	Subject     string  `json:"subject,omitempty"`
	SubjectID   string  `json:"subject_id,omitempty"`
	Erased      bool    `json:"erased,omitempty"`
	Expired     bool    `json:"expired,omitempty"`
	KeyMissing  bool    `json:"key_missing,omitempty"`
}

// setValue sets the value and its subject's name, which is proven only together with the value.
func (c *content) setValue(value []byte, subject string) {
	c.Subject = subject
	if utf8.Valid(value) {
		c.Value = new(string(value))
	} else {
		c.ValueB64 = value
	}
}
