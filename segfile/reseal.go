package segfile

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"
)

// Checksums detect accidents, not tampering, because anyone can recompute them. These functions
// recompute them, for tests and demonstrations of tamper detection. The file must have been valid
// before it was modified, and the modification must not have changed a length or an offset.

// ResealBlock recomputes the checksum of the block at offset.
func ResealBlock(file []byte, offset uint64) {
	h := parseBlockHeader(file[offset:])
	salt := binary.LittleEndian.Uint64(file[len(file)-footerLen+32:])
	h.checksum = blockSum(salt, offset, file[offset:][:blockHeaderLen+int(h.storedLen)])
	h.encode(file[offset:])
}

// Reseal recomputes all checksums of a file, except those of the blocks inside a section (see
// Writer.AddBlockSection). Call ResealBlock for such a block first.
func Reseal(file []byte) {
	le, foot := binary.LittleEndian, file[len(file)-footerLen:]
	tableAt, salt := le.Uint64(foot), le.Uint64(foot[32:])
	table := file[tableAt:][:le.Uint32(foot[8:])]
	end := tableAt
	for s := table; len(s) > 0; s = s[sectionEntryLen:] {
		at := le.Uint64(s[8:])
		le.PutUint64(s[24:], seededSum(salt^uint64(le.Uint32(s)), file[at:][:le.Uint64(s[16:])]))
		end = min(end, at)
	}
	for at := uint64(0); at < end; at += blockHeaderLen + uint64(le.Uint32(file[at+5:])) {
		ResealBlock(file, at)
	}
	le.PutUint64(foot[16:], seededSum(salt, table))
	le.PutUint64(foot[footerSumAt:], xxhash.Sum64(foot[:footerSumAt]))
}
