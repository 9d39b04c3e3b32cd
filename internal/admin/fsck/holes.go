package fsck

import (
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/sstable"
)

// maxHoles limits the number of corrupt ranges reported per segment.
const maxHoles = 64

var errEnough = errors.New("fsck: enough holes")

// findHoles returns the unreadable ranges of a corrupt segment.
func findHoles(t *sstable.Table) (holes []sstable.Hole) {
	// An error from the scan itself comes from the source, and Verify reports it in this run or the
	// next.
	_ = t.Survey(sstable.ScanOptions{}, nil, func(h sstable.Hole) error {
		if holes = append(holes, h); len(holes) == maxHoles {
			return errEnough
		}
		return nil
	})
	return holes
}

// lostIn describes the entries lost in a hole.
func lostIn(h *sstable.Hole) string {
	text := fmt.Sprintf("%d entries", h.Entries)
	if h.Entries == 1 {
		text = "1 entry"
	}
	switch {
	case h.After != nil && h.Before != nil:
		return text + fmt.Sprintf(" of the keys from %.64q to %.64q", h.After, h.Before)
	case h.After != nil:
		return text + fmt.Sprintf(" of the keys from %.64q on", h.After)
	case h.Before != nil:
		return text + fmt.Sprintf(" of the keys up to %.64q", h.Before)
	}
	return text
}
