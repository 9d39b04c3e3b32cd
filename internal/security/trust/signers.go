package trust

import (
	"encoding/base64"
	"encoding/hex"
	"strings"

	"github.com/scribe-ledger/scribe/tlog"
)

// keyIDBytes is the length of the key ID in a C2SP signed-note signature.
const keyIDBytes = 4

// Signers returns the name and key ID of each signature on a checkpoint, as name+hex, without
// verifying any. It reports false if a signature line is malformed.
func Signers(note string) (ids []string, readable bool) {
	_, signatures, _ := tlog.ParseCheckpoint(note)
	return parseSigners(signatures)
}

// parseSigners is like Signers for the signature lines of any note.
func parseSigners(signatures string) (ids []string, readable bool) {
	for line := range strings.Lines(signatures) {
		fields := strings.Fields(line) // "—", name, base64(key ID, signature)
		if len(fields) != 3 {
			return nil, false
		}
		b, err := base64.StdEncoding.DecodeString(fields[2])
		if err != nil || len(b) <= keyIDBytes {
			return nil, false
		}
		ids = append(ids, fields[1]+"+"+hex.EncodeToString(b[:keyIDBytes]))
	}
	return ids, true
}
