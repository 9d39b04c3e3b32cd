package backup

import (
	"errors"

	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tlog"
)

// ErrUnsigned indicates a publication that can be restored, but not verified with the ledger's key.
var ErrUnsigned = errors.New("it cannot be verified, because no member could sign its checkpoint")

// CheckSigned returns ErrUnsigned if a publication lacks a signature although its ledger has a signing key.
// A ledger that has never had one loses nothing by a copy or a backup.
func CheckSigned(p *archive.Published) error {
	_, signatures, err := tlog.ParseCheckpoint(string(p.Note))
	if err == nil && signatures == "" && p.State.Setting("signing") != "" {
		return ErrUnsigned
	}
	return err
}
