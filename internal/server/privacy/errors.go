package privacy

import (
	"errors"
)

// ErrAlreadyApplied ends a change of the key table that an earlier attempt has already made.
var ErrAlreadyApplied = errors.New("the access key change is already applied")

// A Reason states why a request was rejected.
type Reason int

const (
	Denied        Reason = iota // The caller may not do this.
	Ambiguous                   // The name may stand for different people.
	NoValues                    // The subject is unknown, but may have namesakes.
	InvalidCursor               // The cursor is not from this run.
)

// A RejectedError indicates that a rule forbids a request. Its text is meant for the caller.
type RejectedError struct {
	Reason Reason
	Detail string
	cause  error
}

func (e *RejectedError) Error() string { return e.Detail }

func (e *RejectedError) Unwrap() error { return e.cause }

// A StepError adds to the failure of one step how far the operation has come, as after a partial erasure.
type StepError struct {
	Err            error
	Prefix, Suffix string // for the caller, around the description of Err
	MayHaveWritten bool
}

func (e *StepError) Error() string { return e.Prefix + e.Err.Error() + e.Suffix }

func (e *StepError) Unwrap() error { return e.Err }
