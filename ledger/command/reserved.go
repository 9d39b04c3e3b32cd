package command

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

// Reserved is what a write of the ledger's own says beside its ops: changes of the clients' keys, and the audit trail.
type Reserved struct {
	// Prefix is the reserved one, and every key of the write begins with it. The first write of this kind gives it to the ledger.
	Prefix string
	// Basis is that of the table of keys by which a change of the keys was judged (access.Change); 0 otherwise.
	Basis uint64
}

// check says why a write cannot be one below the reserved prefix. It depends on nothing but the table of keys, so it has neither
// conditions nor an idempotency key.
func (r *Reserved) check(w *Write) error {
	if r.Prefix == "" || len(r.Prefix) > access.MaxPrefixBytes {
		return fmt.Errorf("the reserved prefix has 1 to %d bytes, not %d", access.MaxPrefixBytes, len(r.Prefix))
	}
	if w.IdempotencyKey != "" {
		return errors.New("a write below the reserved prefix has no idempotency key")
	}
	for i := range w.Ops {
		op := &w.Ops[i]
		if !strings.HasPrefix(string(op.Key), r.Prefix) {
			return fmt.Errorf("op %d: key %.64q is not below the reserved prefix %.64q", i, op.Key, r.Prefix)
		}
		if len(op.Conditions) > 0 {
			return fmt.Errorf("op %d: a write below the reserved prefix has no conditions", i)
		}
	}
	return nil
}

// EncodeReserved returns an encoded write below the reserved prefix, with time zero.
func EncodeReserved(w *Write, r Reserved) ([]byte, error) {
	size, err := w.check()
	if err == nil {
		err = r.check(w)
	}
	if err != nil {
		return nil, err
	}
	b := make([]byte, HeaderBytes, HeaderBytes+2+len(r.Prefix)+8+size)
	b[0] = byte(KindReserved)
	b = binary.BigEndian.AppendUint16(b, uint16(len(r.Prefix)))
	b = append(b, r.Prefix...)
	return w.append(binary.BigEndian.AppendUint64(b, r.Basis)), nil
}
