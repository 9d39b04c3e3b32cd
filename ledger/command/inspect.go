package command

import "fmt"

// IsWrite says whether an encoded command is a client's write. Writes take space; the ledger's own commands give it back, or take
// little: a key can be revoked on a full disk.
func IsWrite(data []byte) bool { return len(data) > 0 && Kind(data[0]) == KindWrite }

// IsReserved says whether an encoded command is a write below the reserved prefix.
func IsReserved(data []byte) bool { return len(data) > 0 && Kind(data[0]) == KindReserved }

// NeedsLevel is the level that all members have to understand before a command may be in their log (docs/reference/format/levels.md).
func NeedsLevel(data []byte) uint16 {
	if len(data) == 0 {
		return 0
	}
	switch Kind(data[0]) {
	case KindReserved:
		return 2
	case KindSigned, KindSigners:
		return 3
	}
	return 0
}

// Keys returns the keys that an encoded command writes, as parts of data; none for one that is no write.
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

// CheckForwarded says why a command that another member has encoded must not be proposed: it does not decode, or it is not one
// that a client's request causes.
func CheckForwarded(data []byte) error {
	c, err := Decode(data)
	if err != nil {
		return err
	}
	if c.Kind != KindWrite && c.Kind != KindReserved && c.Kind != KindSeal && c.Kind != KindMerge &&
		c.Kind != KindSigned && c.Kind != KindSigners {
		return fmt.Errorf("%w: kind %d is not a client's", ErrMalformed, c.Kind)
	}
	return nil
}
