package command

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/base/wire"
)

// MaxBoundBytes limits the start and the end of a range check. It is large enough for the successor
// of the longest key.
const MaxBoundBytes = MaxKeyBytes + 1

// A Check is a condition on a key or a key range that writes nothing. Like the condition of an op,
// it is evaluated against the state before the command.
type Check struct {
	Key     []byte // the key, or the inclusive start of the range, which may be empty
	End     []byte // the exclusive end of the range; empty if the range is unbounded
	IsRange bool
	// Condition is IfUnchanged for a range. It then holds if the range has no put or delete at or
	// after the seq.
	Condition Condition
}

// Contains reports whether key is in the range of a range check.
func (c *Check) Contains(key []byte) bool {
	return bytes.Compare(key, c.Key) >= 0 && (len(c.End) == 0 || bytes.Compare(key, c.End) < 0)
}

// validate checks the check against the limits.
func (c *Check) validate() error {
	switch {
	case !c.IsRange && (len(c.Key) == 0 || len(c.Key) > MaxKeyBytes || len(c.End) > 0):
		return fmt.Errorf("a key check must have a key of 1 to %d bytes and no end", MaxKeyBytes)
	case len(c.Key) > MaxBoundBytes || len(c.End) > MaxBoundBytes:
		return fmt.Errorf("a bound must have at most %d bytes", MaxBoundBytes)
	case c.IsRange && c.Condition.Kind != IfUnchanged:
		return errors.New("a range check must have an if-unchanged condition")
	}
	return c.Condition.validate()
}

// ValidateChecks checks the write's checks against the limits.
func (w *Write) ValidateChecks() error {
	if len(w.Checks) > MaxChecks {
		return fmt.Errorf("ledger: a command must have at most %d checks, got %d", MaxChecks, len(w.Checks))
	}
	for i := range w.Checks {
		if err := w.Checks[i].validate(); err != nil {
			return fmt.Errorf("ledger: check %d: %w", i, err)
		}
	}
	return nil
}

// maxBytes returns an upper bound on the encoded size of c.
func (c *Check) maxBytes() int {
	return 1 + 2*binary.MaxVarintLen16 + len(c.Key) + len(c.End) + c.Condition.maxBytes()
}

func appendChecks(b []byte, checks []Check) []byte {
	b = binary.AppendUvarint(b, uint64(len(checks)))
	for i := range checks {
		c := &checks[i]
		b = wire.AppendBool(b, c.IsRange)
		b = append(binary.AppendUvarint(b, uint64(len(c.Key))), c.Key...)
		if c.IsRange {
			b = append(binary.AppendUvarint(b, uint64(len(c.End))), c.End...)
		}
		b = appendCondition(b, &c.Condition)
	}
	return b
}

func decodeChecks(d *wire.Decoder) []Check {
	const checkBytes = 6 // size of the shortest valid check
	n := d.Count(d.Uvarint(), checkBytes)
	if n > MaxChecks {
		d.Fail()
		return nil
	}
	checks := make([]Check, n)
	for i := range checks {
		c := &checks[i]
		c.IsRange = d.Bool()
		c.Key = d.Take(d.Uvarint())
		if c.IsRange {
			c.End = d.Take(d.Uvarint())
		}
		decodeCondition(d, &c.Condition)
	}
	return checks
}
