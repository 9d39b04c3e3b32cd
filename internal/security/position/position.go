package position

import (
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/merkle"
)

// A Position is the point that follows the first Size entries of a ledger. The zero value is the
// start, which all histories share.
type Position struct {
	Size uint64
	Tag  Tag // of the entry at seq Size-1
}

// A Tag is the beginning of a leaf hash.
type Tag [8]byte

// After returns the position that follows the entry with the given seq and leaf hash.
func After(seq uint64, leaf merkle.Hash) Position {
	return Position{Size: seq + 1, Tag: Tag(leaf[:])}
}

const startText = "start"

// AppendTo appends the text form of p: "start", or the seq of the last entry, a hyphen and the tag
// in hex.
func (p Position) AppendTo(dst []byte) []byte {
	if p.Size == 0 {
		return append(dst, startText...)
	}
	return hex.AppendEncode(append(strconv.AppendUint(dst, p.Size-1, 10), '-'), p.Tag[:])
}

func (p Position) String() string { return string(p.AppendTo(nil)) }

// Parse parses the text form of a position, and reports whether it is valid.
func Parse(text string) (Position, bool) {
	if text == startText {
		return Position{}, true
	}
	seqText, tagText, _ := strings.Cut(text, "-")
	seq, seqErr := strconv.ParseUint(seqText, 10, 63)
	tag, tagErr := hex.DecodeString(tagText)
	if seqErr != nil || tagErr != nil || len(tag) != len(Tag{}) {
		return Position{}, false
	}
	return Position{Size: seq + 1, Tag: Tag(tag)}, true
}

// A Ledger is what a server knows about the history that it serves.
type Ledger struct {
	Size    uint64
	MayLag  bool // entries may have been committed that Size does not include
	LeafFor func(seq uint64) (merkle.Hash, error)
}

var (
	// ErrAhead indicates that the server cannot check a position until it has caught up.
	ErrAhead = errors.New("this node has not yet applied the entry at that position")
	// ErrOtherHistory indicates that resuming from a position could skip entries.
	ErrOtherHistory = errors.New("the position belongs to another history of the ledger")
)

// CheckSize checks that the ledger has at least size entries, which is all that can be checked for
// a plain seq. It returns ErrAhead or ErrOtherHistory.
func (l Ledger) CheckSize(size uint64) error {
	switch {
	case size <= l.Size:
		return nil
	case l.MayLag:
		return ErrAhead
	}
	return fmt.Errorf("%w: it follows entry %d, but the ledger has only %d entries", ErrOtherHistory, size-1, l.Size)
}

// Check returns nil if p is a position in the history of l. Otherwise it returns ErrAhead,
// ErrOtherHistory or the error from LeafFor.
func (p Position) Check(l Ledger) error {
	if err := l.CheckSize(p.Size); err != nil || p.Size == 0 {
		return err
	}
	leaf, err := l.LeafFor(p.Size - 1)
	if err == nil && After(p.Size-1, leaf) != p {
		return fmt.Errorf("%w: entry %d is now a different entry", ErrOtherHistory, p.Size-1)
	}
	return err
}
