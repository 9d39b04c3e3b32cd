package request

import "errors"

// Kind is what is wrong with a body.
type Kind int

// The kinds of errors.
const (
	Malformed Kind = iota
	KeyEmpty
	KeyTooLong
	ValueTooLarge
	BatchTooLarge
)

// Error says why a body is refused, in words for its sender.
type Error struct {
	Kind   Kind
	Detail string
	HasOp  bool // the error is about one operation of a batch,
	Op     int  // which has this index
}

func (e *Error) Error() string { return e.Detail }

func malformed(detail string) error { return &Error{Detail: detail} }

func emptyBatch() error { return malformed("a batch has at least one operation") }

// atOp names the operation that an error is about.
func atOp(err error, i int) error {
	var e *Error
	if errors.As(err, &e) {
		e.HasOp, e.Op = true, i
	}
	return err
}
