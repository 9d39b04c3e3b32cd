package command

import (
	"encoding/binary"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

// encryptedBytes is the size of the fields that precede the write in a KindEncrypted.
const encryptedBytes = 8 + 1 + 1

// newWriteHeader starts a command of the given kind, with capacity for a body of size bytes. It is
// wrapped in a KindGuarded if w's guard needs one, or else in a KindEncrypted if w has an erasure
// revision.
func newWriteHeader(kind Kind, size int, w *Write) []byte {
	var b []byte
	switch {
	case w.Guard.AssumesNoSubjects:
		return newCommand(kind|noSubjectsBit, size)
	case w.Guard.IsSet():
		b = w.Guard.append(newCommand(KindGuarded, guardBytes+encryptedBytes+size))
	case w.ErasureRevision != 0:
		b = newCommand(KindEncrypted, encryptedBytes+size)
	default:
		return newCommand(kind, size)
	}
	b = binary.BigEndian.AppendUint64(b, w.ErasureRevision)
	return append(wire.AppendBool(b, w.Follows), byte(kind))
}

// unwrap decodes the fields that precede a write in a KindGuarded, a KindEncrypted and a
// KindIndexed, and sets c.Kind to the kind of that write.
func (c *Command) unwrap(d *wire.Decoder) {
	isEncrypted := c.Kind == KindEncrypted || c.Kind == KindGuarded
	if kind, ok := c.Kind.cutNoSubjects(); ok {
		c.Kind, c.Write.Guard.AssumesNoSubjects = kind, true
	} else if c.Kind == KindGuarded {
		c.Write.Guard = decodeGuard(d)
	}
	if isEncrypted {
		c.Write.ErasureRevision, c.Write.Follows, c.Kind = d.BE64(), d.Bool(), Kind(d.U8())
	}
	if c.Kind == KindIndexed {
		c.unwrapIndexed(d)
	}
	d.FailIf((isEncrypted && !c.Write.DependsOnSubjects()) || (c.Write.DependsOnSubjects() && !c.Kind.IsWrite()))
}

// EncodeErasure returns the command that applies c.
func EncodeErasure(c *erasure.Change) []byte {
	if c.Loss != nil {
		return encodeLoss(c.Revision, c.Loss)
	}
	b := binary.BigEndian.AppendUint64(newCommand(KindErasure, 8+len(c.Subject)+2*4+1), c.Revision)
	if c.Revision == 0 {
		return append(b, c.Store[:]...)
	}
	b = binary.BigEndian.AppendUint32(append(b, c.Subject[:]...), c.Status.Erased)
	return wire.AppendBool(binary.BigEndian.AppendUint32(b, c.Status.Destroyed), c.Status.Hold)
}

func decodeErasure(d *wire.Decoder) (c erasure.Change) {
	c.Revision = d.BE64()
	if c.Revision == 0 {
		d.Copy(c.Store[:])
		return c
	}
	d.Copy(c.Subject[:])
	c.Status = erasure.Status{Erased: d.BE32(), Destroyed: d.BE32(), Hold: d.Bool()}
	d.FailIf(c.Status.Destroyed > c.Status.Erased)
	return c
}

func encodeLoss(revision uint64, l *erasure.Loss) []byte {
	b := binary.BigEndian.AppendUint64(newCommand(KindLoss, 8+4+max(len(l.Keys), 1)*erasure.KeyIDBytes), revision)
	b = binary.BigEndian.AppendUint32(b, uint32(len(l.Keys)))
	if len(l.Keys) == 0 {
		return binary.BigEndian.AppendUint32(append(b, l.Store[:]...), l.Through)
	}
	for _, key := range l.Keys {
		b = key.Append(b)
	}
	return b
}

func decodeLoss(d *wire.Decoder) erasure.Change {
	c := erasure.Change{Revision: d.BE64(), Loss: new(erasure.Loss)}
	for range d.Count(uint64(d.BE32()), erasure.KeyIDBytes) {
		c.Loss.Keys = append(c.Loss.Keys, erasure.DecodeKeyID(d))
	}
	if len(c.Loss.Keys) == 0 {
		d.Copy(c.Loss.Store[:])
		c.Loss.Through = d.BE32()
	}
	d.FailIf(c.Revision == 0 || len(c.Loss.Keys) > erasure.MaxLostKeys)
	return c
}

func describeErasure(c *erasure.Change) string {
	switch {
	case c.Revision == 0:
		return fmt.Sprintf("the key store is %x", c.Store)
	case c.Loss != nil && len(c.Loss.Keys) > 0:
		return fmt.Sprintf("%d subject keys are lost, as of revision %d", len(c.Loss.Keys), c.Revision)
	case c.Loss != nil:
		return fmt.Sprintf("the key store is lost through generation %d and replaced by %x, as of revision %d", c.Loss.Through, c.Loss.Store, c.Revision)
	}
	return fmt.Sprintf("subject %s has the status %s, as of revision %d", c.Subject, c.Status.Encode(), c.Revision)
}
