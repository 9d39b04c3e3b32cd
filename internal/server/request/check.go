package request

import (
	"bytes"
	"fmt"
	"math"
	"math/bits"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/opfield"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

// opCheck represents "op":"check" while an operation is decoded. No entry has this op.
const opCheck tlog.Op = math.MaxUint8

// A Batch is a decoded batch, with its checks separated from its puts and deletes.
type Batch struct {
	Ops    []command.Op
	Checks []command.Check

	checkIndexes []int // the index of each check among all operations of the request
}

// IndexOfCheck returns the index in the request of Checks[i].
func (b *Batch) IndexOfCheck(i int) int { return b.checkIndexes[i] }

// IndexOfOp returns the index in the request of Ops[i].
func (b *Batch) IndexOfOp(i int) int {
	for _, at := range b.checkIndexes {
		if at > i {
			break
		}
		i++
	}
	return i
}

// decodeBound decodes a bound or prefix into c. A prefix is stored as the start.
func decodeBound(s *Scanner, c *command.Check, field opfield.Set) error {
	text, err := s.scanString()
	if err == nil && field&(opfield.StartB64|opfield.EndB64|opfield.PrefixB64) != 0 {
		text, err = s.decodeBase64(text)
	}
	if err == nil && len(text) > command.MaxBoundBytes {
		err = &Error{Kind: KeyTooLong, Detail: fmt.Sprintf("a bound can have at most %d bytes", command.MaxBoundBytes)}
	}
	if field&(opfield.End|opfield.EndB64) != 0 {
		c.End = text
	} else {
		c.Key = text
	}
	return err
}

// finishCheck validates the fields of a check and completes c. set holds the fields that were given,
// and match and seq are as for opConditions.
func finishCheck(s *Scanner, c *command.Check, op *command.Op, set opfield.Set, match command.Condition, seq uint64) error {
	const (
		keys, prefixes = opfield.Key | opfield.KeyB64, opfield.Prefix | opfield.PrefixB64
		starts, ends   = opfield.Start | opfield.StartB64, opfield.End | opfield.EndB64
		conditions     = opfield.IfMatch | opfield.IfNoneMatch | opfield.IfUnchanged | opfield.UnchangedSince
	)
	count := func(fields opfield.Set) int { return bits.OnesCount(uint(set & fields)) }
	c.IsRange = set&keys == 0
	switch {
	case set&^(opfield.Op|keys|prefixes|starts|ends|conditions) != 0:
		return s.Errorf("a check must not have a value or a content type")
	case count(keys|prefixes)+max(count(starts), count(ends)) != 1:
		return s.Errorf(`a check must have exactly one of "key", "prefix", or a range of "start" and "end"`)
	case count(conditions) != 1:
		return s.Errorf(`a check must have exactly one of "if_match", "if_none_match", "unchanged_since" and "if_unchanged_since"`)
	case c.IsRange && set&(opfield.IfMatch|opfield.IfNoneMatch) != 0:
		return s.Errorf(`a check of a range or prefix must have "unchanged_since" or "if_unchanged_since"`)
	case len(c.End) > 0 && bytes.Compare(c.Key, c.End) > 0:
		return s.Errorf(`the "start" of a check must not be after its "end"`)
	}
	if set&opfield.UnchangedSince != 0 {
		// Saturate, so that the largest seq stays beyond the end of every ledger instead of
		// wrapping to 0.
		set, seq = opfield.IfUnchanged|set&prefixes, min(seq, math.MaxUint64-1)+1
	}
	c.Condition = opConditions(set, match, seq)[0]
	if set&prefixes != 0 {
		c.End = access.After(string(c.Key))
	}
	if c.IsRange {
		return nil
	}
	c.Key = op.Key
	return CheckKeyLength(len(c.Key), command.MaxKeyBytes)
}
