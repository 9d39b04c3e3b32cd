package evidence

import (
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// The formats of the proof of an index query.
const (
	IndexFormat        = "scribe-index-evidence-v1"
	IndexExtractFormat = "scribe-index-evidence-v2"
)

// An IndexClaim states which documents the proof of an index query contains.
type IndexClaim struct {
	Index           string
	Eq              []string
	From, To        string
	History, Values bool
	Size            uint64 // the documents are as of this many entries
	// PageStart and PageEnd are keys of rows. They are empty if the proof covers the whole query.
	PageStart, PageEnd []byte
	IsExtract          bool // as in Claim
}

// Format returns the format of the claim's document.
func (c *IndexClaim) Format() string {
	if c.IsExtract {
		return IndexExtractFormat
	}
	return IndexFormat
}

// ID returns the hash that names the claim under a checkpoint.
func (c *IndexClaim) ID(checkpoint *tlog.Checkpoint) merkle.Hash {
	lines := []any{c.Index, len(c.Eq)}
	for _, value := range c.Eq {
		lines = append(lines, b64(value))
	}
	return hashLines(c.Format(), checkpoint, append(lines, b64(c.From), b64(c.To), digit(c.History), digit(c.Values),
		c.Size, b64(c.PageStart), b64(c.PageEnd))...)
}
