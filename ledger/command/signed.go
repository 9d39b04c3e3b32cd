package command

import (
	"fmt"
	"math"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// Signed is a signed checkpoint (sign.State.WithCheckpoint).
type Signed struct {
	Shown bool   // the ledger publishes it
	Note  string // C2SP signed note
}

// Signers is a change of signing keys (see sign.State.WithChange).
type Signers struct {
	Principal string // the requester; empty if the ledger initiated the change
	Note      string // see sign.Change
}

// EncodeSigned returns the command for a signed checkpoint, with a zero timestamp.
func EncodeSigned(s Signed) ([]byte, error) {
	if s.Note == "" || len(s.Note) > tlog.MaxIssuedCheckpointBytes {
		return nil, fmt.Errorf("ledger: invalid signed checkpoint size of %d bytes", len(s.Note))
	}
	b := make([]byte, HeaderBytes, HeaderBytes+1+len(s.Note))
	b[0] = byte(KindSigned)
	var shown byte
	if s.Shown {
		shown = 1
	}
	return append(append(b, shown), s.Note...), nil
}

// EncodeSigners returns the command for a change of signing keys, with a zero timestamp.
func EncodeSigners(s Signers) ([]byte, error) {
	if len(s.Principal) > MaxPrincipalBytes || s.Note == "" || len(s.Note) > sign.MaxChangeBytes {
		return nil, fmt.Errorf("ledger: a signing key change must have 1 to %d bytes, and a principal of at most %d bytes",
			sign.MaxChangeBytes, MaxPrincipalBytes)
	}
	b := make([]byte, HeaderBytes, HeaderBytes+1+len(s.Principal)+len(s.Note))
	b[0] = byte(KindSigners)
	return append(append(append(b, byte(len(s.Principal))), s.Principal...), s.Note...), nil
}

// EncodeAudit returns the command for a confirmation (sign.State.WithAudit), with a zero timestamp.
func EncodeAudit(a sign.Audit) ([]byte, error) {
	if max(len(a.Principal), len(a.Auditor)) > math.MaxUint8 || a.Note == "" || len(a.Note) > sign.MaxAuditBytes {
		return nil, fmt.Errorf("ledger: a confirmation must have 1 to %d bytes, and a key and a principal of at most 255", sign.MaxAuditBytes)
	}
	b := make([]byte, HeaderBytes)
	b[0] = byte(KindAudit)
	b = append(append(b, byte(len(a.Auditor))), a.Auditor...)
	return append(append(append(b, byte(len(a.Principal))), a.Principal...), a.Note...), nil
}

func decodeAudit(d *wire.Decoder) *sign.Audit {
	a := &sign.Audit{Auditor: string(d.Take(uint64(d.U8()))), Principal: string(d.Take(uint64(d.U8()))), Note: decodeNote(d, sign.MaxAuditBytes)}
	d.FailIf(!utf8.ValidString(a.Auditor + " " + a.Principal + " " + a.Note)) // The manifest stores them as JSON.
	return a
}

func decodeSigned(d *wire.Decoder) Signed {
	return Signed{Shown: d.Bool(), Note: decodeNote(d, tlog.MaxIssuedCheckpointBytes)}
}

func decodeSigners(d *wire.Decoder) Signers {
	return Signers{Principal: string(d.Take(uint64(d.U8()))), Note: decodeNote(d, sign.MaxChangeBytes)}
}

// decodeNote decodes the rest of the input as a note.
func decodeNote(d *wire.Decoder, limit int) string {
	if n := d.Left(); n == 0 || n > limit {
		d.Fail()
	}
	return string(d.Take(uint64(d.Left())))
}

// SignersKey returns the key, under the reserved prefix, whose history lists all signing key
// changes.
func SignersKey(prefix string) []byte {
	if prefix == "" {
		prefix = access.DefaultPrefix
	}
	return []byte(prefix + "ledger-keys")
}
