package evidence

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"math"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// The values of a document's "format" field.
const (
	Format        = "scribe-evidence-v1"
	ExtractFormat = "scribe-evidence-v2"
)

// ReceiptFormat is the "format" of a receipt of erasure.
const ReceiptFormat = "scribe-erasure-receipt-v1"

// TimeLayout is the only spelling of a time in a document.
const TimeLayout = "2006-01-02T15:04:05.000000Z"

const (
	Beginning = math.MinInt64 // the From of a period that has no start
	OpenEnd   = math.MaxInt64 // the To of a request that leaves the end to the server
)

// A Claim states which records an evidence file contains.
type Claim struct {
	Prefix, Start, End string // all that are not empty apply
	History, Values    bool
	From, To           int64 // the period [From, To), in microseconds since the epoch
	AsOf               bool  // the end is written as as_of_time, which is To - 1
	IsExtract          bool  // an extract proves the records, instead of their neighbors
}

// Format returns the format of the claim's document.
func (c *Claim) Format() string {
	if c.IsExtract {
		return ExtractFormat
	}
	return Format
}

// Times returns the claim's from_time, to_time and as_of_time, with "" for those that are absent.
func (c *Claim) Times() (from, to, asOf string) {
	if c.From != Beginning {
		from = FormatTime(c.From)
	}
	switch {
	case c.To == OpenEnd:
		return from, "", ""
	case c.AsOf:
		return from, "", FormatTime(c.To - 1)
	}
	return from, FormatTime(c.To), ""
}

// ID returns the hash that names the claim under a checkpoint.
func (c *Claim) ID(checkpoint *tlog.Checkpoint) merkle.Hash {
	from, to, asOf := c.Times()
	return hashLines(c.Format(), checkpoint, b64(c.Prefix), b64(c.Start), b64(c.End), digit(c.History), digit(c.Values), from, to, asOf)
}

// hashLines returns the id of a document, given the lines that describe its claim.
func hashLines(format string, checkpoint *tlog.Checkpoint, claim ...any) merkle.Hash {
	var text []byte
	for _, line := range append([]any{format, checkpoint.Origin, checkpoint.Size, b64(checkpoint.Root[:])}, claim...) {
		text = fmt.Appendln(text, line)
	}
	return sha256.Sum256(text)
}

func b64[T string | []byte](b T) string { return base64.StdEncoding.EncodeToString([]byte(b)) }

func digit(b bool) int {
	if b {
		return 1
	}
	return 0
}

// FormatTime formats microseconds since the epoch with TimeLayout.
func FormatTime(micros int64) string { return time.UnixMicro(micros).UTC().Format(TimeLayout) }
