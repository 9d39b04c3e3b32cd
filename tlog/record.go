package tlog

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/merkle"
)

// Op is the operation of an entry.
type Op uint8

const (
	// OpPut appends a version of a key.
	OpPut Op = 1
	// OpDelete appends a tombstone.
	OpDelete Op = 2
	// OpSegment is the ledger's own record of a sealed segment.
	OpSegment Op = 3
)

// String returns the name of the op as used in the API and in tool output.
func (op Op) String() string {
	switch op {
	case OpPut:
		return "put"
	case OpDelete:
		return "delete"
	case OpSegment:
		return "segment"
	}
	return fmt.Sprintf("op %d", uint8(op))
}

// Limits of a record.
const (
	MaxKeyBytes         = 4096
	MaxContentTypeBytes = 255
	MaxPrincipalBytes   = 255
	// MaxRecordBytes is the length of the longest record.
	MaxRecordBytes = recordFixedBytes + MaxKeyBytes + MaxContentTypeBytes + MaxPrincipalBytes
)

const (
	recordVersion    = 1
	recordFixedBytes = 1 + 1 + 8 + 8 + 2 + 1 + 1 + 8 + merkle.HashSize // everything except the three strings
)

// ErrRecord is wrapped by the error for a Record that has no canonical form.
var ErrRecord = errors.New("tlog: invalid record")

// A Record is the data that the Merkle trees commit to: all fields of an entry, with the value
// replaced by its hash.
type Record struct {
	Op          Op
	Seq         uint64
	Time        int64 // microseconds since the epoch; assigned by the leader and non-decreasing with Seq
	Key         []byte
	ContentType string // at most 255 bytes
	Principal   string // at most 255 bytes
	ValueSize   uint64 // bytes
	ValueHash   merkle.Hash
}

// Check returns an error wrapping ErrRecord if the record has no canonical form. In addition to the
// limits, it checks the rules for each op. A delete has no value. A segment entry has a segment ID
// as its key, a value of DescriptorSize bytes, and no content type or principal. Check does not
// examine the value itself. See "Canonical record" in docs/reference/format/record.md.
func (r *Record) Check() error {
	// The encoding has length prefixes of one or two bytes. A field that overflowed its prefix
	// would move the boundaries of the fields, so that two records could share a leaf hash.
	switch {
	case len(r.Key) == 0 || len(r.Key) > MaxKeyBytes:
		return fmt.Errorf("%w: key of %d bytes, want 1 to %d", ErrRecord, len(r.Key), MaxKeyBytes)
	case len(r.ContentType) > MaxContentTypeBytes:
		return fmt.Errorf("%w: content type of %d bytes, want at most %d",
			ErrRecord, len(r.ContentType), MaxContentTypeBytes)
	case len(r.Principal) > MaxPrincipalBytes:
		return fmt.Errorf("%w: principal of %d bytes, want at most %d",
			ErrRecord, len(r.Principal), MaxPrincipalBytes)
	case r.ValueHash == merkle.Hash{}:
		// A reader may leave the hash unset (see sstable.Entry.Sum), and a leaf computed from the
		// zero hash would be wrong.
		return fmt.Errorf("%w: no value hash", ErrRecord)
	case r.ValueSize == 0 && r.ValueHash != sha256.Sum256(nil):
		// There is only one empty value. This also leaves a delete with only one encoding.
		return fmt.Errorf("%w: value hash %s does not match an empty value", ErrRecord, r.ValueHash)
	}

	switch r.Op {
	case OpPut:
		return nil
	case OpDelete:
		if r.ValueSize != 0 {
			return fmt.Errorf("%w: delete with a value of %d bytes", ErrRecord, r.ValueSize)
		}
		return nil
	case OpSegment:
		// The ledger appends this entry itself, so it has no writer. Its value is a descriptor.
		if r.ContentType != "" || r.Principal != "" || r.ValueSize != DescriptorSize {
			return fmt.Errorf("%w: segment entry with content type %q, principal %q, value of %d bytes",
				ErrRecord, r.ContentType, r.Principal, r.ValueSize)
		}
		if _, _, err := ParseSegmentID(string(r.Key)); err != nil {
			return fmt.Errorf("%w: segment entry: %w", ErrRecord, err)
		}
		return nil
	}
	return fmt.Errorf("%w: op %d", ErrRecord, r.Op)
}

// AppendRecord appends the canonical encoding of r to dst. If Check fails, it returns dst unchanged
// and the error.
//
//	version u8 = 1 · op u8 · seq u64 · time u64 · key length u16, key
//	· content type length u8, content type · principal length u8, principal
//	· value length u64 · SHA-256 of the value
//
// Integers are big-endian. A time before the epoch is encoded in two's complement.
func AppendRecord(dst []byte, r *Record) ([]byte, error) {
	if err := r.Check(); err != nil {
		return dst, err
	}
	be := binary.BigEndian
	dst = append(dst, recordVersion, byte(r.Op))
	dst = be.AppendUint64(dst, r.Seq)
	dst = be.AppendUint64(dst, uint64(r.Time))
	dst = be.AppendUint16(dst, uint16(len(r.Key)))
	dst = append(dst, r.Key...)
	dst = append(dst, byte(len(r.ContentType)))
	dst = append(dst, r.ContentType...)
	dst = append(dst, byte(len(r.Principal)))
	dst = append(dst, r.Principal...)
	dst = be.AppendUint64(dst, r.ValueSize)
	return append(dst, r.ValueHash[:]...), nil
}

// LeafHash returns the record's leaf hash in both trees. For a record that fails Check, it returns
// the zero hash, which never matches a real leaf.
func (r *Record) LeafHash() merkle.Hash {
	var buf [512]byte // most records fit, which avoids an allocation
	b, err := AppendRecord(buf[:0], r)
	if err != nil {
		return merkle.Hash{}
	}
	return merkle.LeafHash(b)
}

// ParseRecord decodes the canonical record that occupies all of b. Key aliases b. It returns
// ErrMalformed for anything that AppendRecord would not produce.
func ParseRecord(b []byte) (Record, error) {
	if len(b) < recordFixedBytes || len(b) > MaxRecordBytes {
		return Record{}, fmt.Errorf("%w: invalid record length of %d bytes", ErrMalformed, len(b))
	}
	if b[0] != recordVersion {
		return Record{}, fmt.Errorf("%w: record of version %d, want %d", ErrMalformed, b[0], recordVersion)
	}
	be := binary.BigEndian
	r := Record{Op: Op(b[1]), Seq: be.Uint64(b[2:]), Time: int64(be.Uint64(b[10:]))}
	keyLen, rest := int(be.Uint16(b[18:])), b[20:]
	r.Key, rest = cut(rest, keyLen)
	contentType, rest := cutShort(rest)
	principal, rest := cutShort(rest)
	if len(rest) != 8+merkle.HashSize {
		return Record{}, fmt.Errorf("%w: inconsistent field lengths in a record of %d bytes", ErrMalformed, len(b))
	}
	r.ContentType, r.Principal = string(contentType), string(principal)
	r.ValueSize = be.Uint64(rest)
	copy(r.ValueHash[:], rest[8:])
	if err := r.Check(); err != nil {
		return Record{}, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return r, nil
}

// cut splits b after n bytes. If b is too short, rest is nil and stays nil through further cuts.
func cut(b []byte, n int) (head, rest []byte) {
	if len(b) < n {
		return nil, nil
	}
	return b[:n:n], b[n:]
}

// cutShort splits a string with a one-byte length prefix off b.
func cutShort(b []byte) (head, rest []byte) {
	if len(b) == 0 {
		return nil, nil
	}
	return cut(b[1:], int(b[0]))
}

// EncryptedPrefix starts the content type of a value that is encrypted for a subject.
const EncryptedPrefix = "scribe/encrypted-v1;"
