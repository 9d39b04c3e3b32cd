package command

import "fmt"

// kindOf returns the kind that an encoded command has once it is decoded, or 0.
func kindOf(data []byte) Kind {
	kind, _ := peekKind(data)
	return kind
}

// peekKind is kindOf, and also reports whether the command is wrapped in a KindIndexed.
func peekKind(data []byte) (kind Kind, isIndexed bool) {
	if len(data) == 0 {
		return 0, false
	}
	kind, _ = Kind(data[0]).cutNoSubjects()
	body := HeaderBytes
	if kind == KindGuarded {
		kind, body = KindEncrypted, body+guardBytes
	}
	if kind == KindEncrypted && len(data) >= body+encryptedBytes {
		body += encryptedBytes
		kind = Kind(data[body-1])
	}
	if kind == KindIndexed && len(data) > body {
		return Kind(data[body]), true
	}
	return kind, false
}

// HasRows reports whether an encoded command is of a kind that has index rows.
func HasRows(data []byte) bool {
	kind, isIndexed := peekKind(data)
	return isIndexed || kind.isBackfill()
}

// IsWrite reports whether an encoded command is a client write or a backfill. These consume disk
// space, whereas other commands free it or need very little. An access key can therefore be revoked
// on a full disk.
func IsWrite(data []byte) bool { return kindOf(data).IsWrite() || kindOf(data).isBackfill() }

func (k Kind) isBackfill() bool { return k == KindBackfill || k == KindRebuild }

// IsWrite reports whether k is one of the kinds that encode a client write.
func (k Kind) IsWrite() bool { return k == KindWrite || k == KindReconciled || k == KindExtended }

// IsReserved reports whether an encoded command is a write under the reserved prefix.
func IsReserved(data []byte) bool { return kindOf(data) == KindReserved }

// Keys returns the keys that an encoded command writes, as slices of data. It returns nil for a
// command that is not a write.
func Keys(data []byte) ([][]byte, error) {
	c, err := Decode(data)
	if err != nil || len(c.Write.Ops) == 0 {
		return nil, err
	}
	keys := make([][]byte, len(c.Write.Ops))
	for i := range c.Write.Ops {
		keys[i] = c.Write.Ops[i].Key
	}
	return keys, nil
}

// CheckForwarded validates a command that another member forwarded to the leader. It rejects a
// malformed command, and KindRecord, KindCheck, KindTiered and KindAbandon, which only the leader
// may propose.
func CheckForwarded(data []byte) error {
	_, err := ForwardedRows(data)
	return err
}

// ForwardedRows is like CheckForwarded, and also returns the totals of the command's rows.
func ForwardedRows(data []byte) (Rows, error) {
	c, err := Decode(data)
	if err != nil {
		return Rows{}, err
	}
	if c.Kind == KindRecord || c.Kind == KindCheck || c.Kind == KindTiered || c.Kind == KindAbandon {
		return Rows{}, fmt.Errorf("%w: kind %d cannot be forwarded", ErrMalformed, c.Kind)
	}
	return c.Rows.Totals(), nil
}
