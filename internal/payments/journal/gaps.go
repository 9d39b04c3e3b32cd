package journal

import (
	"slices"

	"github.com/scribe-ledger/scribe/internal/payments/accounts"
)

const (
	// maxGaps bounds the size of an audit's state and report.
	maxGaps = 64
	// maxRestoredDistance is the most entries from one restored decline to the next of the same Gap.
	maxRestoredDistance = 10_000
)

// A GapKind is the reason why entries could not be checked.
type GapKind string

// The kinds of a Gap.
const (
	GapDropped    GapKind = "dropped"     // the book had no rules
	GapNotDecided GapKind = "not_decided" // the node did not decide the book, so its declines may be false
	GapRestored   GapKind = "restored"    // an admin has restored declines, which were true at other seqs
)

// A Gap is a period in which a book's rules or its declines could not be checked. That is no breach.
type Gap struct {
	Kind GapKind `json:"kind"`
	// Records is the book's records prefix, or "" if the gap combines periods of several books.
	Records string `json:"records,omitempty"`
	// First and Last are the seqs of the entries that start and end the period. Last only counts once
	// the gap is no longer open.
	First uint64 `json:"first"`
	Last  uint64 `json:"last,omitempty"`
	// Count is the number of periods that the gap combines, or that of its restored declines.
	Count uint64 `json:"count"`
	Open  uint64 `json:"open,omitempty"` // the number of those periods that have not ended
}

// IsOpen reports whether the period has not ended.
func (g *Gap) IsOpen() bool { return g.Open > 0 }

// Gaps lists at most maxGaps periods by their start. Beyond that, the oldest ones are combined into a longer
// one, so every unchecked entry stays within some Gap of its kind.
type Gaps []Gap

// noteGaps handles a valid entry of rules, which replaces the book before with after. Each may be nil.
func (c *RuleCheck) noteGaps(e *Entry, before, after *accounts.Book) error {
	gaps, records := &c.notes.Gaps, recordsOf(e)
	switch {
	case before != nil && after == nil:
		gaps.add(Gap{Kind: GapDropped, Records: records, First: e.Seq, Count: 1, Open: 1})
	case before == nil && after != nil:
		wasDropped, err := c.wasDropped(e)
		if err != nil {
			return err
		}
		if wasDropped {
			gaps.end(GapDropped, records, e.Seq)
		}
	}

	wasUndecided := before != nil && !before.IsDecidedByNode()
	isUndecided := after != nil && !after.IsDecidedByNode()
	switch {
	case isUndecided && !wasUndecided:
		gaps.add(Gap{Kind: GapNotDecided, Records: records, First: e.Seq, Count: 1, Open: 1})
	case wasUndecided && !isUndecided:
		gaps.end(GapNotDecided, records, e.Seq)
	}
	return nil
}

// wasDropped reports whether the book that e declares has existed before. A combined Gap cannot tell.
func (c *RuleCheck) wasDropped(e *Entry) (bool, error) {
	// Without a book, any client can write the key of its rules.
	for seq := e.Seq; ; {
		previous, err := c.history.Previous(e.Key, seq)
		if previous == nil {
			return false, err
		}
		if previous.ChangesRules() {
			return previous.IsDelete, nil
		}
		seq = previous.Seq
	}
}

func (gaps *Gaps) add(g Gap) {
	*gaps = append(*gaps, g)
	if len(*gaps) > maxGaps {
		gaps.combineOldest()
	}
}

// end ends the open period of a book.
func (gaps *Gaps) end(kind GapKind, records string, seq uint64) {
	// A gap of several books is the oldest of its kind, so the book's own gap is found first.
	for i := len(*gaps) - 1; i >= 0; i-- {
		g := &(*gaps)[i]
		if g.Kind == kind && g.IsOpen() && (g.Records == records || g.Records == "") {
			g.Open--
			g.Last = seq
			return
		}
	}
}

// addRestored notes a restored decline.
func (gaps *Gaps) addRestored(records string, seq uint64) {
	for i := len(*gaps) - 1; i >= 0; i-- {
		g := &(*gaps)[i]
		if g.Kind != GapRestored || g.Records != records || seq > g.Last+maxRestoredDistance {
			continue
		}

		// A check that ended between a record and its data resumes at that record.
		if seq > g.Last {
			g.Last = seq
			g.Count++
		}
		return
	}
	gaps.add(Gap{Kind: GapRestored, Records: records, First: seq, Last: seq, Count: 1})
}

// combineOldest combines the two oldest gaps of the most frequent kind, so that many gaps of one kind do not
// blur the few of another.
func (gaps *Gaps) combineOldest() {
	positions := make(map[GapKind][]int)
	var most []int
	for i, g := range *gaps {
		positions[g.Kind] = append(positions[g.Kind], i)
		if len(positions[g.Kind]) > len(most) {
			most = positions[g.Kind]
		}
	}

	oldest, next := &(*gaps)[most[0]], (*gaps)[most[1]]
	if oldest.Records != next.Records {
		oldest.Records = ""
	}
	oldest.Last = max(oldest.Last, next.Last)
	oldest.Count += next.Count
	oldest.Open += next.Open
	*gaps = slices.Delete(*gaps, most[1], most[1]+1)
}
