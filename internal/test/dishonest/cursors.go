package dishonest

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
)

// Situations in Options.Reached.
const (
	continuedCursor        = "continued a cursor"
	continuedAfterRestore  = "continued a cursor after a restore"
	continuedInvalidCursor = "continued an invalid cursor"
)

// A continuation is what the cursor of a call stands for.
type continuation struct {
	state     entryList // that of the first page
	passed    int       // the number of results up to the cursor
	isInvalid bool
	mayBeLost bool // a restore has followed the first page
}

// continueList reads the first results of a list without a lie, and makes tr continue after them.
func (s *search) continueList(tr *trial) {
	if !tr.call.isFeed() && !slices.Contains([]Op{History, Range, Query}, tr.call.Op) {
		return
	}
	first := s.newTrial(tr.kind, tr.call)
	first.call.Limit = uint64(1 + s.rand.IntN(3))
	if s.hasUnprovenReceipt {
		s.reopen()
	}
	s.run(first, plan{behavior: forwarding})
	items := first.result.Items
	if len(items) == 0 || items[len(items)-1].Cursor == "" {
		return
	}
	last := items[len(items)-1]
	if tr.call.isFeed() && len(s.ledger.entries[last.Seq+1:].changes(tr.call.Prefix)) == 0 {
		s.ledger.putDocument() // A watch needs something to deliver.
	}
	tr.call.After, tr.call.From = last.Cursor, nil
	tr.continued = &continuation{state: first.state, passed: len(items)}
	s.Reached[continuedCursor]++
	if !tr.call.isFeed() && s.oneIn(8) {
		tr.call.After = s.forgeCursor(&tr.call)
		tr.continued.isInvalid = true
		s.Reached[continuedInvalidCursor]++
	}
}

// restoreUnder restores the ledger before tr continues its list, and often hides that from the server.
func (s *search) restoreUnder(tr *trial, p *plan) {
	s.restore()
	s.ledger.putDocument() // A watch needs something to deliver.
	tr.continued.mayBeLost = true
	if !s.oneIn(3) {
		p.behavior, p.alteration, p.affectsAll = altering, droppingPositions, true
	}
	s.Reached[continuedAfterRestore]++
}

// forgeCursor changes a number in the call's cursor, and corrects its check. See
// docs/reference/format/cursor.md.
func (s *search) forgeCursor(c *Call) string {
	const checkBytes = 8
	encoded, err := base64.RawURLEncoding.DecodeString(c.After)
	s.ledger.must(err)
	body := encoded[:len(encoded)-checkBytes]
	number := body[1+8*s.rand.IntN(3):]
	binary.BigEndian.PutUint64(number, pick(s.rand, []uint64{nearby(s.rand, binary.BigEndian.Uint64(number)), 1 << 40}))
	var hashed []byte
	for _, term := range c.cursorTerms() {
		hashed = append(binary.BigEndian.AppendUint64(hashed, uint64(len(term))), term...)
	}
	check := sha256.Sum256(append(hashed, body...))
	return base64.RawURLEncoding.EncodeToString(append(body, check[:checkBytes]...))
}

func (c *Call) cursorTerms() []string {
	order := "forward"
	if c.Reverse {
		order = "reverse"
	}
	switch {
	case c.Op == History:
		return []string{"history", order, c.Key}
	case c.Op == Range:
		return []string{"range", order, c.Prefix, string(stateproof.PrefixSpan(c.Prefix).End)}
	case c.History:
		return []string{"versions", order, c.Index, "", "", c.Eq}
	}
	return []string{"query", order, c.Index, "", "", c.Eq}
}
