package wal

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cespare/xxhash/v2"

	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// Log file header, little-endian. It is written and synced before the file receives its name.
//
//	 0  magic "SCRIBWAL"          56  checksum of the record or header that ends there
//	 8  version u32, flags u32    64  term of the entry before the first index
//	16  file id                   72  hard state: term
//	24  file size                 80  hard state: vote
//	32  first index               88  hard state: commit
//	40  previous file id          96  owner: cluster id, 16 bytes
//	48  end of previous file     112  owner: node id
//	                             120  checksum: xxhash64 of bytes 0 to 119
//	                             128  first record
//
// Flag 1 (restart) indicates that the log restarts at the first index and that the entries in older
// files are obsolete.
const (
	headerSize        = 128
	headerMagic       = "SCRIBWAL"
	ownerOffset       = 96
	version           = 1
	flagRestart       = 1
	knownFlags        = flagRestart
	originMagic       = "SCRIBWLO"
	originSlot        = 512
	originOwnerOffset = 24
	originSumOffset   = originOwnerOffset + ownerSize
	originName        = "origin"
	minFileBytes      = 4096
)

type header struct {
	restart   bool
	id        uint64
	fileBytes int64  // file size at creation; a shorter file has been truncated
	first     uint64 // index of the entry that follows the earlier files
	prevID    uint64 // id-1, so 0 in the first file
	prevEnd   int64  // end of the previous file's last batch; later bytes are ignored
	prevSum   uint64 // checksum of that batch's marker
	prevTerm  uint64 // term of entry first-1, or 0 if there is none
	hard      raft.HardState
	owner     Owner  // the same in all files of a log
	sum       uint64 // header checksum, which starts the file's checksum chain
}

func (h *header) encode() []byte {
	b := make([]byte, headerSize)
	le := binary.LittleEndian
	copy(b, headerMagic)
	le.PutUint32(b[8:], version)
	if h.restart {
		le.PutUint32(b[12:], flagRestart)
	}
	le.PutUint64(b[16:], h.id)
	le.PutUint64(b[24:], uint64(h.fileBytes))
	le.PutUint64(b[32:], h.first)
	le.PutUint64(b[40:], h.prevID)
	le.PutUint64(b[48:], uint64(h.prevEnd))
	le.PutUint64(b[56:], h.prevSum)
	le.PutUint64(b[64:], h.prevTerm)
	le.PutUint64(b[72:], h.hard.Term)
	le.PutUint64(b[80:], h.hard.Vote)
	le.PutUint64(b[88:], h.hard.Commit)
	h.owner.encode(b[ownerOffset:])
	h.sum = nonZero(xxhash.Sum64(b[:headerSize-8]))
	le.PutUint64(b[headerSize-8:], h.sum)
	return b
}

// decodeHeader decodes the header from buf, the contents of the named file.
func decodeHeader(name string, buf []byte) (header, error) {
	bad := func(off int64, format string, args ...any) (header, error) {
		return header{}, &vfs.CorruptError{File: name, Offset: off, Reason: fmt.Sprintf(format, args...)}
	}
	if len(buf) < headerSize {
		return bad(0, "the file has %d bytes, fewer than the %d-byte header that was synced at its creation; %s",
			len(buf), headerSize, remedy)
	}
	le := binary.LittleEndian
	if string(buf[:8]) != headerMagic {
		return bad(0, "the header's magic is %q, not %q; %s", buf[:8], headerMagic, remedy)
	}
	sum := le.Uint64(buf[headerSize-8:])
	if sum == 0 || sum != nonZero(xxhash.Sum64(buf[:headerSize-8])) {
		return bad(0, "header checksum mismatch; %s", remedy)
	}
	if v := le.Uint32(buf[8:]); v != version {
		return bad(8, "unsupported format version %d (supported: %d); use the binary that wrote the file", v, version)
	}
	flags := le.Uint32(buf[12:])
	h := header{
		restart: flags&flagRestart != 0, id: le.Uint64(buf[16:]), fileBytes: int64(le.Uint64(buf[24:])),
		first: le.Uint64(buf[32:]), prevID: le.Uint64(buf[40:]), prevEnd: int64(le.Uint64(buf[48:])),
		prevSum: le.Uint64(buf[56:]), prevTerm: le.Uint64(buf[64:]), sum: sum,
		owner: decodeOwner(buf[ownerOffset:]),
		hard:  raft.HardState{Term: le.Uint64(buf[72:]), Vote: le.Uint64(buf[80:]), Commit: le.Uint64(buf[88:])},
	}
	if flags&^knownFlags != 0 || h.id == 0 || h.first == 0 || h.fileBytes < headerSize || h.fileBytes%align != 0 ||
		h.prevEnd < 0 || h.prevID != h.id-1 {
		return bad(8, "inconsistent header fields; %s", remedy)
	}
	if int64(len(buf)) < h.fileBytes {
		return bad(int64(len(buf)), "the file has %d bytes but was created with %d; %s",
			len(buf), h.fileBytes, remedy)
	}
	return h, nil
}

// The "origin" file records the oldest log file in use. Trim updates it before removing older
// files, so a missing file can be distinguished from a trimmed one. It has two slots in separate
// sectors that are written alternately, because trimming must work on a full disk and a torn write
// must leave one slot intact.
//
//	 0  magic "SCRIBWLO"         24  owner: cluster id, 16 bytes
//	 8  version u32, zero u32    40  owner: node id
//	16  file id                  48  checksum: xxhash64 of bytes 0 to 47
//	                             56  zeros to 512
func encodeOriginSlot(id uint64, owner Owner) []byte {
	b := make([]byte, originSlot)
	copy(b, originMagic)
	binary.LittleEndian.PutUint32(b[8:], version)
	binary.LittleEndian.PutUint64(b[16:], id)
	owner.encode(b[originOwnerOffset:])
	binary.LittleEndian.PutUint64(b[originSumOffset:], nonZero(xxhash.Sum64(b[:originSumOffset])))
	return b
}

// origin is the content of one slot of the origin file.
type origin struct {
	id    uint64 // oldest log file in use
	owner Owner
	slot  int // position of the slot, 0 or 1
}

// readOriginFile reads the named origin file. An oversized file is corrupt.
func readOriginFile(fs vfs.FS, name string) (origin, error) {
	b, err := vfs.ReadFile(fs, name, 2*originSlot)
	if errors.Is(err, vfs.ErrTooLarge) {
		return origin{}, &vfs.CorruptError{File: name, Offset: 2 * originSlot, Reason: fmt.Sprintf("%v; %s", err, remedy)}
	}
	if err != nil {
		return origin{}, fmt.Errorf("wal: read origin: %w", err)
	}
	return decodeOrigin(name, b)
}

// decodeOrigin returns the newer of the valid slots.
func decodeOrigin(name string, b []byte) (latest origin, err error) {
	le := binary.LittleEndian
	for i := 0; i < 2 && len(b) >= (i+1)*originSlot; i++ {
		s := b[i*originSlot:]
		if string(s[:8]) != originMagic || le.Uint64(s[originSumOffset:]) != nonZero(xxhash.Sum64(s[:originSumOffset])) {
			continue
		}
		if v := le.Uint32(s[8:]); v != version {
			return origin{}, &vfs.CorruptError{File: name, Offset: int64(i*originSlot + 8),
				Reason: fmt.Sprintf("unsupported format version %d (supported: %d); use the binary that wrote the file", v, version)}
		}
		if id := le.Uint64(s[16:]); id > latest.id {
			latest = origin{id: id, owner: decodeOwner(s[originOwnerOffset:]), slot: i}
		}
	}
	if latest.id == 0 {
		return origin{}, &vfs.CorruptError{File: name, Offset: 0,
			Reason: "both slots of the origin file are invalid; " + remedy}
	}
	return latest, nil
}
