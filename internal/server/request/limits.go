package request

import (
	"fmt"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

// Limits bound a batch, and the keys and values in it.
type Limits struct {
	Key, Value int // bytes; Key holds for puts only
	Ops, Bytes int // of a batch
}

// BatchTooLarge is the error of a batch beyond its limits.
func (l Limits) BatchTooLarge() error {
	return &Error{Kind: BatchTooLarge, Detail: fmt.Sprintf("a batch has at most %d operations and %d bytes of body", l.Ops, l.Bytes)}
}

// ValueTooLarge is the error of a value beyond its limit.
func (l Limits) ValueTooLarge() error {
	return &Error{Kind: ValueTooLarge, Detail: fmt.Sprintf("a value has at most %d bytes", l.Value)}
}

// checkAt judges operation i of a batch: whether there may be so many, and its sizes.
func (l Limits) checkAt(op *command.Op, i int) error {
	if i >= l.Ops {
		return l.BatchTooLarge()
	}
	return l.Check(op)
}

// Check judges the sizes of an operation.
func (l Limits) Check(op *command.Op) error {
	most := command.MaxKeyBytes
	if op.Op == tlog.OpPut {
		most = l.Key
	}
	if err := CheckKeyLength(len(op.Key), most); err != nil {
		return err
	}
	if len(op.Value) > l.Value {
		return l.ValueTooLarge()
	}
	return nil
}

// CheckKeyLength judges a key of n bytes.
func CheckKeyLength(n, most int) error {
	switch {
	case n == 0:
		return &Error{Kind: KeyEmpty, Detail: "a key has at least one byte"}
	case n > most:
		return &Error{Kind: KeyTooLong, Detail: fmt.Sprintf("a key has at most %d bytes", most)}
	}
	return nil
}

// CheckContentType takes what can be a header's value and a JSON string: UTF-8 without control characters but tab.
func CheckContentType(s string) error {
	if len(s) > command.MaxContentTypeBytes {
		return malformed("a content type has at most 255 bytes")
	}
	if !utf8.ValidString(s) {
		return malformed("the content type is not UTF-8")
	}
	for i := 0; i < len(s); i++ {
		if s[i] < 0x20 && s[i] != '\t' || s[i] == 0x7f {
			return malformed("the content type has a control character")
		}
	}
	return nil
}
