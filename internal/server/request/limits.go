package request

import (
	"fmt"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

// Limits bounds the size of a batch and of its keys and values.
type Limits struct {
	Key, Value int // in bytes; Key applies only to puts
	Ops, Bytes int // per batch
	// AllowsEnvelopes admits values that a ledger has already encrypted.
	AllowsEnvelopes bool
	// AllowsCommitments admits puts of balances to which a ledger has already added a commitment.
	AllowsCommitments bool
}

// BatchTooLarge returns the error for a batch that exceeds the limits.
func (l Limits) BatchTooLarge() error {
	return &Error{Kind: BatchTooLarge, Detail: fmt.Sprintf("a batch can have at most %d operations and %d bytes of body", l.Ops, l.Bytes)}
}

// ValueTooLarge returns the error for a value that exceeds the limit.
func (l Limits) ValueTooLarge() error {
	return &Error{Kind: ValueTooLarge, Detail: fmt.Sprintf("a value can have at most %d bytes", l.Value)}
}

// checkAt validates the index and the sizes of operation i of a batch.
func (l Limits) checkAt(op *command.Op, i int) error {
	if i >= l.Ops {
		return l.BatchTooLarge()
	}
	return l.Check(op)
}

// Check validates the key and value sizes of op, and that its content type suits its subject.
func (l Limits) Check(op *command.Op) error {
	limit := command.MaxKeyBytes
	if op.Op == tlog.OpPut {
		limit = l.Key
	}
	if err := CheckKeyLength(len(op.Key), limit); err != nil {
		return err
	}
	if len(op.Value) > l.Value {
		return l.ValueTooLarge()
	}
	if integer.IsCommitted(op.ContentType) && !l.AllowsCommitments {
		return errMalformed("only an add can write a balance that commits to its request; to copy one, use the content type " + integer.ContentType)
	}
	return l.checkEnvelope(op)
}

// CheckKeyLength validates a key length of n bytes.
func CheckKeyLength(n, limit int) error {
	switch {
	case n == 0:
		return &Error{Kind: KeyEmpty, Detail: "a key must have at least one byte"}
	case n > limit:
		return &Error{Kind: KeyTooLong, Detail: fmt.Sprintf("a key can have at most %d bytes", limit)}
	}
	return nil
}

// CheckContentType checks that s is valid both as a header value and as a JSON string: UTF-8 with
// no control characters other than tab.
func CheckContentType(s string) error {
	if len(s) > command.MaxContentTypeBytes {
		return errMalformed("a content type can have at most 255 bytes")
	}
	if !utf8.ValidString(s) {
		return errMalformed("the content type is not UTF-8")
	}
	for i := 0; i < len(s); i++ {
		if (s[i] < 0x20 && s[i] != '\t') || s[i] == 0x7f {
			return errMalformed("the content type has a control character")
		}
	}
	return nil
}
