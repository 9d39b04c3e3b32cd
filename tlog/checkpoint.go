package tlog

import (
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/merkle"
)

const (
	// MaxCheckpointBytes is the maximum size of a checkpoint with its signatures. C2SP signed-note
	// requires verifiers to accept 16 signatures, and a post-quantum one takes a line of over 6 KiB.
	MaxCheckpointBytes = 256 << 10
	// MaxIssuedCheckpointBytes is the maximum size of a checkpoint that a ledger replicates. Its
	// own signature lines, and those of its witnesses, are about 150 bytes each.
	MaxIssuedCheckpointBytes = 64 << 10
)

// sigPrefix starts each signature line of a C2SP signed note: an em dash and a space.
const sigPrefix = "— "

// A Checkpoint is a log's tree head at one size (C2SP tlog-checkpoint, without extension lines).
type Checkpoint struct {
	Origin string // name of the log: one non-empty line without control characters
	Size   uint64
	Root   merkle.Hash
}

// Text returns the body of the checkpoint's note: the origin, size and base64 root, one per line.
// It returns ErrMalformed if the origin is invalid.
func (c *Checkpoint) Text() (string, error) {
	if err := checkOrigin(c.Origin); err != nil {
		return "", err
	}
	root := base64.StdEncoding.EncodeToString(c.Root[:])
	return c.Origin + "\n" + strconv.FormatUint(c.Size, 10) + "\n" + root + "\n", nil
}

// ParseCheckpoint parses the output of Text, optionally followed by a blank line and signature
// lines. It returns those lines verbatim, or "" if there are none, and does not verify them. It
// returns ErrMalformed for any other input.
func ParseCheckpoint(note string) (c Checkpoint, signatures string, err error) {
	if len(note) > MaxCheckpointBytes {
		return Checkpoint{}, "", fmt.Errorf("%w: checkpoint of %d bytes, want at most %d",
			ErrMalformed, len(note), MaxCheckpointBytes)
	}
	origin, rest, ok1 := strings.Cut(note, "\n")
	size, rest, ok2 := strings.Cut(rest, "\n")
	root, rest, ok3 := strings.Cut(rest, "\n")
	if !ok1 || !ok2 || !ok3 {
		return Checkpoint{}, "", fmt.Errorf("%w: checkpoint has fewer than three lines", ErrMalformed)
	}
	if err := checkOrigin(origin); err != nil {
		return Checkpoint{}, "", err
	}
	c.Origin = origin
	c.Size, err = strconv.ParseUint(size, 10, 64)
	if err != nil || strconv.FormatUint(c.Size, 10) != size {
		return Checkpoint{}, "", fmt.Errorf("%w: invalid checkpoint size %.30q", ErrMalformed, size)
	}
	b, ok := decodeBase64(root)
	if !ok || len(b) != merkle.HashSize {
		return Checkpoint{}, "", fmt.Errorf("%w: invalid checkpoint root %.60q", ErrMalformed, root)
	}
	c.Root = merkle.Hash(b)
	if rest == "" {
		return c, "", nil
	}
	signatures, blank := strings.CutPrefix(rest, "\n")
	if !blank || !areSignatures(signatures) {
		return Checkpoint{}, "", fmt.Errorf("%w: the text after the checkpoint is not a list of signatures", ErrMalformed)
	}
	return c, signatures, nil
}

// areSignatures reports whether s looks like one or more signature lines.
func areSignatures(s string) bool {
	if !strings.HasSuffix(s, "\n") || !utf8.ValidString(s) {
		return false
	}
	for line := range strings.Lines(s) {
		if !strings.HasPrefix(line, sigPrefix) {
			return false
		}
	}
	return true
}

// checkOrigin rejects an origin that cannot be a line of a signed note.
func checkOrigin(origin string) error {
	if origin == "" || !utf8.ValidString(origin) {
		return fmt.Errorf("%w: invalid checkpoint origin %.60q", ErrMalformed, origin)
	}
	for _, r := range origin {
		if r < 0x20 || r == 0x7f {
			return fmt.Errorf("%w: checkpoint origin %.60q has control characters", ErrMalformed, origin)
		}
	}
	return nil
}
