package subject

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

// Each read and write of a value needs HMAC-SHA-256 under a different key. Package crypto/hmac
// allocates for every key, which costs more than the hashing. A test compares the results.

// mac returns HMAC-SHA-256 (RFC 2104) of a message. It does not allocate for a subject's name.
func (s *secret) mac(message []byte) secret {
	var buf [sha256.BlockSize + erasure.MaxNameBytes]byte
	inner := sha256.Sum256(append(s.appendPadded(buf[:0], 0x3636363636363636), message...))
	return sha256.Sum256(append(s.appendPadded(buf[:0], 0x5c5c5c5c5c5c5c5c), inner[:]...))
}

// appendPadded appends s, extended to a block and XORed with pad.
func (s *secret) appendPadded(dst []byte, pad uint64) []byte {
	var block [sha256.BlockSize]byte
	copy(block[:], s[:])
	for rest := block[:]; len(rest) > 0; rest = rest[8:] {
		dst = binary.LittleEndian.AppendUint64(dst, binary.LittleEndian.Uint64(rest)^pad)
	}
	return dst
}

// expand returns the first 64 bytes of HKDF-Expand (RFC 5869) with SHA-256.
func (s *secret) expand(info []byte) (first, second secret) {
	var buf [2 * sha256.BlockSize]byte
	first = s.mac(append(append(buf[:0], info...), 1))
	return first, s.mac(append(append(append(buf[:0], first[:]...), info...), 2))
}
