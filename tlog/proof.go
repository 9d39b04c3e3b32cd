package tlog

import (
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/merkle"
)

const (
	// MaxProofBytes is the maximum size of a proof's text, including its checkpoint.
	MaxProofBytes = 512 << 10
	// maxPath is the maximum path length, because a tree has at most 2^64 leaves.
	maxPath = 64

	proofTitle  = "c2sp.org/tlog-proof@v1\n"
	extraPrefix = "extra "
	indexPrefix = "index "
)

// A Proof lets an offline verifier check that an entry is in the log (C2SP tlog-proof). This
// package encodes and parses proofs but does not verify them. A verifier opens the checkpoint with
// a trusted verifier key and follows the path from the entry's leaf to the root.
type Proof struct {
	// Extra is unsigned data, or nil. In the ledger's own proofs it is the entry's record, from
	// which the leaf is computed.
	Extra      []byte
	Index      uint64        // the entry's seq
	Path       []merkle.Hash // from the leaf to the root of the checkpoint's tree
	Checkpoint string        // signed note
}

// Text returns the contents of a .tlog-proof file for the proof. It returns ErrMalformed if
// ParseProof would reject them.
func (p *Proof) Text() (string, error) {
	b64 := base64.StdEncoding
	b := make([]byte, 0, 64+b64.EncodedLen(len(p.Extra))+len(p.Path)*(b64.EncodedLen(merkle.HashSize)+1)+len(p.Checkpoint))
	b = append(b, proofTitle...)
	if p.Extra != nil {
		b = append(b64.AppendEncode(append(b, extraPrefix...), p.Extra), '\n')
	}
	b = append(strconv.AppendUint(append(b, indexPrefix...), p.Index, 10), '\n')
	for i := range p.Path {
		b = append(b64.AppendEncode(b, p.Path[i][:]), '\n')
	}
	text := string(append(append(b, '\n'), p.Checkpoint...))
	// These are the conditions of ParseProof that the encoding above does not meet by itself.
	isExtraEmpty := p.Extra != nil && len(p.Extra) == 0
	switch {
	case len(text) > MaxProofBytes:
		return "", malformedProof("%d bytes exceed the limit of %d", len(text), MaxProofBytes)
	case isExtraEmpty:
		return "", malformedProof("invalid extra data")
	case len(p.Path) > maxPath:
		return "", malformedProof("invalid hash %d", maxPath+1)
	}
	if err := p.checkCheckpoint(); err != nil {
		return "", err
	}
	return text, nil
}

func malformedProof(format string, args ...any) error {
	return fmt.Errorf("%w: proof: %s", ErrMalformed, fmt.Sprintf(format, args...))
}

// checkCheckpoint returns an error unless the proof's checkpoint is signed and covers its index.
func (p *Proof) checkCheckpoint() error {
	c, signatures, err := ParseCheckpoint(p.Checkpoint)
	switch {
	case err != nil:
		return fmt.Errorf("proof: %w", err)
	case signatures == "":
		return malformedProof("the checkpoint is not signed")
	case p.Index >= c.Size:
		return malformedProof("index %d is out of range for a log of size %d", p.Index, c.Size)
	}
	return nil
}

// ParseProof parses the output of Text. It returns ErrMalformed for any other input. The format
// is under "Portable" in docs/reference/format/verifier.md. ParseProof verifies no hash or
// signature.
func ParseProof(text string) (Proof, error) {
	malformed := func(format string, args ...any) (Proof, error) {
		return Proof{}, malformedProof(format, args...)
	}
	if len(text) > MaxProofBytes {
		return malformed("%d bytes exceed the limit of %d", len(text), MaxProofBytes)
	}

	// The first blank line ends the proof's own lines. The checkpoint has another one.
	rest, ok := strings.CutPrefix(text, proofTitle)
	if !ok {
		return malformed("does not begin with %q", proofTitle)
	}
	head, checkpoint, ok := strings.Cut(rest, "\n\n")
	if !ok {
		return malformed("missing checkpoint")
	}
	p := Proof{Checkpoint: checkpoint}

	// The extra line is optional. Text omits it if there is no data, so an empty one is invalid.
	line, path, more := strings.Cut(head, "\n")
	if extra, ok := strings.CutPrefix(line, extraPrefix); ok {
		p.Extra, ok = decodeBase64(extra)
		if !ok || len(p.Extra) == 0 {
			return malformed("invalid extra data")
		}
		line, path, more = strings.Cut(path, "\n")
	}

	// ParseUint accepts leading zeros, which would give one proof several texts.
	index, ok := strings.CutPrefix(line, indexPrefix)
	var err error
	p.Index, err = strconv.ParseUint(index, 10, 64)
	if !ok || err != nil || strconv.FormatUint(p.Index, 10) != index {
		return malformed("expected an index line, got %.40q", line)
	}

	// The remaining lines are the path. It has at most one hash for each level of the largest tree.
	if more {
		p.Path = make([]merkle.Hash, 0, min(strings.Count(path, "\n")+1, maxPath))
	}
	for more {
		line, path, more = strings.Cut(path, "\n")
		h, ok := decodeBase64(line)
		if !ok || len(h) != merkle.HashSize || len(p.Path) == maxPath {
			return malformed("invalid hash %d", len(p.Path)+1)
		}
		p.Path = append(p.Path, merkle.Hash(h))
	}

	if err := p.checkCheckpoint(); err != nil {
		return Proof{}, err
	}
	return p, nil
}

// decodeBase64 accepts only the canonical encoding. The length check catches the line breaks that
// the decoder skips.
func decodeBase64(s string) ([]byte, bool) {
	b, err := base64.StdEncoding.Strict().DecodeString(s)
	return b, err == nil && base64.StdEncoding.EncodedLen(len(b)) == len(s)
}
