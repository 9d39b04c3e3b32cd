package objstore

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/scribe-ledger/scribe/internal/base/wire"
)

// trailer holds an object's attributes. Dir stores it after the content so that one link makes both
// visible. It is always the last 4,096 bytes of the file. Integers are little-endian.
//
//	   0   8  magic "scribobj"
//	   8   2  version, 1
//	  10   2  metadata count, at most 16
//	  12   4  zero
//	  16   8  object size
//	  24   8  modification time, microseconds since 1970
//	  32  32  SHA-256 of the object
//	  64   .  metadata sorted by name: name length (1), value length (2), name, value
//	   .   .  zeros
//	4088   8  xxhash64 of the preceding 4,088 bytes
type trailer struct {
	size     int64
	modified time.Time
	sha256   [sha256.Size]byte
	metadata Metadata
}

const (
	trailerBytes   = 4096
	trailerMagic   = "scribobj"
	trailerVersion = 1
	trailerHead    = 64
)

// errNoTrailer means that the file has no trailer and so was not written by a Dir.
var errNoTrailer = errors.New("no trailer")

// encode returns the encoded trailer. The metadata must have passed Check.
func (t trailer) encode() []byte {
	b := make([]byte, trailerHead, trailerBytes)
	copy(b, trailerMagic)
	binary.LittleEndian.PutUint16(b[8:], trailerVersion)
	binary.LittleEndian.PutUint16(b[10:], uint16(len(t.metadata)))
	binary.LittleEndian.PutUint64(b[16:], uint64(t.size))
	binary.LittleEndian.PutUint64(b[24:], uint64(t.modified.UnixMicro()))
	copy(b[32:], t.sha256[:])
	for _, name := range slices.Sorted(maps.Keys(t.metadata)) {
		value := t.metadata[name]
		b = append(b, byte(len(name)))
		b = binary.LittleEndian.AppendUint16(b, uint16(len(value)))
		b = append(append(b, name...), value...)
	}
	return setTrailerChecksum(b[:trailerBytes]) // maxMetaBytes guarantees a fit; make zeroed the rest
}

// setTrailerChecksum writes the checksum into an encoded trailer.
func setTrailerChecksum(b []byte) []byte {
	binary.LittleEndian.PutUint64(b[trailerBytes-8:], xxhash.Sum64(b[:trailerBytes-8]))
	return b
}

// decodeTrailer accepts only the exact output of encode. It returns errNoTrailer if the magic is
// missing.
func decodeTrailer(b []byte) (trailer, error) {
	if len(b) != trailerBytes || string(b[:8]) != trailerMagic {
		return trailer{}, errNoTrailer
	}
	if got, want := xxhash.Sum64(b[:trailerBytes-8]), binary.LittleEndian.Uint64(b[trailerBytes-8:]); got != want {
		return trailer{}, fmt.Errorf("trailer checksum mismatch: stored %016x, computed %016x", want, got)
	}
	if v := binary.LittleEndian.Uint16(b[8:]); v != trailerVersion {
		return trailer{}, fmt.Errorf("the trailer has version %d, this binary supports %d", v, trailerVersion)
	}
	t := trailer{
		size:     int64(binary.LittleEndian.Uint64(b[16:])),
		modified: time.UnixMicro(int64(binary.LittleEndian.Uint64(b[24:]))),
		sha256:   [sha256.Size]byte(b[32:64]),
	}
	count := int(binary.LittleEndian.Uint16(b[10:]))
	if count > maxMetaNames {
		return trailer{}, fmt.Errorf("the trailer has %d metadata names, limit is %d", count, maxMetaNames)
	}
	if count > 0 {
		t.metadata = make(Metadata, count)
	}
	d := wire.NewDecoder(b[trailerHead : trailerBytes-8])
	for range count {
		name, value := uint64(d.U8()), uint64(d.LE16())
		t.metadata[string(d.Take(name))] = string(d.Take(value))
	}
	if d.Failed() {
		return trailer{}, errors.New("the trailer's metadata is truncated")
	}
	if err := t.metadata.Check(); err != nil {
		return trailer{}, fmt.Errorf("the trailer's metadata: %w", err)
	}
	if t.size < 0 || !bytes.Equal(t.encode(), b) {
		return trailer{}, errors.New("the trailer is not in canonical form")
	}
	return t, nil
}
