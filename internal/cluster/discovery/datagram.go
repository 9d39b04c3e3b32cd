package discovery

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/raft"
)

// A beacon has this big-endian encoding (docs/reference/format/discovery.md):
//
//	"SCRD" · version u8 = 1 · member u8 · name u64 · incarnation u64 · counter u64
//	· count u8, echoes u64 each · length u8, address
//	· for each key, the first 16 bytes of the HMAC-SHA-256 of everything before the first tag
const (
	magic     = "SCRD"
	version   = 1
	maxEchoes = 16
	maxTags   = 4
	tagBytes  = 16

	// MaxDatagram is the maximum size of a beacon.
	MaxDatagram = 32 + 8*maxEchoes + raft.MaxAddrBytes + maxTags*tagBytes
)

// A Verdict is the result of validating a datagram. It is used as a metric label.
type Verdict string

// Only an Accepted datagram suggests an address.
const (
	Accepted     Verdict = "accepted"
	Own          Verdict = "own"
	Malformed    Verdict = "malformed"
	OtherVersion Verdict = "other_version"
	OtherName    Verdict = "other_name"
	OtherSecret  Verdict = "other_secret"
	Replayed     Verdict = "replayed"    // not newer than its sender's last: duplicated, delayed or replayed
	Unconfirmed  Verdict = "unconfirmed" // may predate this process: a first contact or a replay
)

// Verdicts returns all verdicts.
func Verdicts() []Verdict {
	return []Verdict{Accepted, Own, Malformed, OtherVersion, OtherName, OtherSecret, Replayed, Unconfirmed}
}

type beacon struct {
	member      bool
	name        uint64   // hashName of the cluster name
	incarnation uint64   // chosen at random by the sending process
	counter     uint64   // increases with each beacon
	echoes      []uint64 // incarnations that the sender has seen
	addr        string
}

func hashName(name string) uint64 {
	sum := sha256.Sum256([]byte(name))
	return binary.BigEndian.Uint64(sum[:])
}

func computeTag(key, body []byte) []byte {
	mac := hmac.New(sha256.New, key)
	_, _ = mac.Write(body) // never fails
	return mac.Sum(nil)[:tagBytes]
}

func (b *beacon) encode(keys [][]byte) []byte {
	var member byte
	if b.member {
		member = 1
	}
	out := append([]byte(magic), version, member)
	for _, v := range []uint64{b.name, b.incarnation, b.counter} {
		out = binary.BigEndian.AppendUint64(out, v)
	}
	out = append(out, byte(len(b.echoes)))
	for _, life := range b.echoes {
		out = binary.BigEndian.AppendUint64(out, life)
	}
	out = append(append(out, byte(len(b.addr))), b.addr...)
	body := out
	for _, key := range keys {
		out = append(out, computeTag(key, body)...)
	}
	return out
}

// decode parses a beacon. The beacon must have the given name. It must also have a tag made with
// one of the keys. If keys is empty, the beacon must have no tag.
func decode(data []byte, name uint64, keys [][]byte) (b beacon, v Verdict) {
	d := wire.NewDecoder(data)
	if string(d.Take(uint64(len(magic)))) != magic || d.Left() == 0 {
		return b, Malformed
	}
	if d.U8() != version {
		return b, OtherVersion
	}
	b = beacon{member: d.Bool(), name: d.BE64(), incarnation: d.BE64(), counter: d.BE64()}
	for range d.Count(uint64(d.U8()), 8) {
		b.echoes = append(b.echoes, d.BE64())
	}
	b.addr = string(d.Take(uint64(d.U8())))
	switch {
	case d.Failed(), len(b.echoes) > maxEchoes, !isValidAddr(b.addr), d.Left()%tagBytes != 0, d.Left() > maxTags*tagBytes:
		return b, Malformed
	case b.name != name:
		return b, OtherName
	case len(keys) == 0 && d.Left() == 0:
		return b, Accepted
	}
	for _, key := range keys {
		want := computeTag(key, data[:d.Offset()])
		for got := range slices.Chunk(data[d.Offset():], tagBytes) {
			if hmac.Equal(got, want) {
				return b, Accepted
			}
		}
	}
	return b, OtherSecret
}
