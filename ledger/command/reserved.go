package command

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/storage/index"
)

// Reserved holds the extra fields of an internal write, which changes access keys or appends to the
// audit trail.
type Reserved struct {
	// Prefix is the reserved prefix, which every key of the write must have. The first reserved
	// write sets the ledger's prefix.
	Prefix string
	// Basis is the key table revision against which an access key change was validated (see
	// access.Change), or 0 for other writes.
	Basis uint64
}

// validate checks that w is a valid reserved write. Such a write depends only on the key table, so
// it has no conditions and no idempotency key.
func (r *Reserved) validate(w *Write) error {
	if r.Prefix == "" || len(r.Prefix) > access.MaxPrefixBytes {
		return fmt.Errorf("the reserved prefix must have 1 to %d bytes, got %d", access.MaxPrefixBytes, len(r.Prefix))
	}
	if w.IdempotencyKey != "" {
		return errors.New("a reserved write must not have an idempotency key")
	}
	if w.flags() != 0 || w.DependsOnSubjects() {
		return errors.New("a reserved write must not have checks, claims, subjects or the batch mark")
	}
	for i := range w.Ops {
		op := &w.Ops[i]
		if !strings.HasPrefix(string(op.Key), r.Prefix) {
			return fmt.Errorf("op %d: key %.64q does not have the reserved prefix %.64q", i, op.Key, r.Prefix)
		}
		if len(op.Conditions) > 0 {
			return fmt.Errorf("op %d: a reserved write must not have conditions", i)
		}
	}
	return nil
}

// EncodeReserved encodes a write under the reserved prefix and its rows in t's indexes, with a zero
// timestamp.
func EncodeReserved(w *Write, r Reserved, t *index.Table) ([]byte, error) {
	size, err := w.validate()
	if err != nil {
		return nil, err
	}
	if err := r.validate(w); err != nil {
		return nil, err
	}
	b, _, err := newWriteCommand(KindReserved, 2+len(r.Prefix)+8+size, t, w)
	if err != nil {
		return nil, err
	}
	b = binary.BigEndian.AppendUint16(b, uint16(len(r.Prefix)))
	b = append(b, r.Prefix...)
	return w.append(binary.BigEndian.AppendUint64(b, r.Basis)), nil
}
