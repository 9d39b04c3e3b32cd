package erasure

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"math"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/tlog"
)

const (
	// EnvelopePrefix starts the stored content type of an encrypted value. Clients cannot use it.
	EnvelopePrefix = tlog.EncryptedPrefix
	// MaxContentTypeBytes limits the content type of a value that has a subject.
	MaxContentTypeBytes = math.MaxUint8 - headerChars

	fieldBytes  = 90
	headerChars = len(EnvelopePrefix) + fieldBytes/3*4 + len(";")
)

// An Envelope describes an encrypted value. It is stored as the entry's content type.
type Envelope struct {
	Key         KeyID
	Nonce       [16]byte // from which the value's own key and its Salt are derived
	Tag         [16]byte // of AES-GCM
	Commitment  [sha256.Size]byte
	ContentType string // of the plaintext
}

// IsEnvelope reports whether a stored content type claims to be an Envelope.
func IsEnvelope(contentType string) bool { return strings.HasPrefix(contentType, EnvelopePrefix) }

// ParseEnvelope reverses Envelope.Encode.
func ParseEnvelope(contentType string) (e Envelope, ok bool) {
	if !IsEnvelope(contentType) || len(contentType) < headerChars || contentType[headerChars-1] != ';' {
		return Envelope{}, false
	}
	var text [fieldBytes / 3 * 4]byte
	var fields [fieldBytes]byte
	copy(text[:], contentType[len(EnvelopePrefix):])
	n, err := base64.RawURLEncoding.Decode(fields[:], text[:])
	d := wire.NewDecoder(fields[:n])
	e.Key = DecodeKeyID(&d)
	d.Copy(e.Nonce[:])
	d.Copy(e.Tag[:])
	d.Copy(e.Commitment[:])
	e.ContentType = contentType[headerChars:]
	return e, err == nil && d.Done() && e.Key.Generation > 0
}

// Encode returns the stored content type. e.ContentType must be within MaxContentTypeBytes.
func (e *Envelope) Encode() string {
	fields := e.Key.Append(make([]byte, 0, fieldBytes))
	fields = append(append(append(fields, e.Nonce[:]...), e.Tag[:]...), e.Commitment[:]...)
	text := append(make([]byte, 0, math.MaxUint8), EnvelopePrefix...)
	return string(append(append(base64.RawURLEncoding.AppendEncode(text, fields), ';'), e.ContentType...))
}

// KeyIDBytes is the size of the binary form of a KeyID.
const KeyIDBytes = 26

// DecodeKeyID reverses KeyID.Append.
func DecodeKeyID(d *wire.Decoder) (id KeyID) {
	d.Copy(id.Subject[:])
	id.Generation = d.BE32()
	d.Copy(id.Random[:])
	return id
}

// Compare orders keys as their binary forms, and as a key store lists them.
func (id KeyID) Compare(other KeyID) int {
	if c := bytes.Compare(id.Subject[:], other.Subject[:]); c != 0 {
		return c
	}
	return cmp.Or(cmp.Compare(id.Generation, other.Generation), bytes.Compare(id.Random[:], other.Random[:]))
}

// Append appends the binary form of id.
func (id *KeyID) Append(dst []byte) []byte {
	return append(binary.BigEndian.AppendUint32(append(dst, id.Subject[:]...), id.Generation), id.Random[:]...)
}

// Commit returns the commitment to a value and to the name of its subject, which must be valid.
func Commit(salt *Salt, name string, value []byte) (sum [sha256.Size]byte) {
	h := sha256.New()
	h.Write(append(append(append(make([]byte, 0, len(salt)+1+MaxNameBytes), salt[:]...), byte(len(name))), name...))
	h.Write(value)
	h.Sum(sum[:0])
	return sum
}

// Matches reports whether e commits to value as a value of the named subject.
func (e *Envelope) Matches(salt *Salt, name string, value []byte) bool {
	return len(name) <= MaxNameBytes && Commit(salt, name, value) == e.Commitment
}
