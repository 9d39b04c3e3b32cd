package request

import "errors"

// Kind classifies an Error.
type Kind int

// The kinds of errors.
const (
	Malformed Kind = iota
	KeyEmpty
	KeyTooLong
	ValueTooLarge
	BatchTooLarge
)

// Error describes why a body was rejected. Detail is meant for the client.
type Error struct {
	Kind   Kind
	Detail string
	HasOp  bool // the error concerns one operation of a batch
	Op     int  // index of that operation
}

func (e *Error) Error() string { return e.Detail }

func errMalformed(detail string) error { return &Error{Detail: detail} }

func emptyBatch() error { return errMalformed("a batch must have at least one operation") }

// atOp annotates err with the index of the operation that caused it.
func atOp(err error, i int) error {
	if e, ok := errors.AsType[*Error](err); ok {
		e.HasOp, e.Op = true, i
	}
	return err
}
