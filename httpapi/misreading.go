package httpapi

import (
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/jsonfilter"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
)

const (
	// recheckPages limits each search for an entry that matches the filter as written. Its unit is
	// the work allowed for one page.
	recheckPages = 4
	// watchProbeEntries and watchProbeBytes limit the entries and value bytes that a watch examines
	// before it starts.
	watchProbeEntries = 4096
	watchProbeBytes   = 1 << 20
)

// A listFilter is the filter of a list or watch. It also detects a misread query: one that the
// server parses differently from how the caller meant it.
//
// Until an entry matches, a walk also tries what the caller may have meant: a space for a raw +, or
// the filter that a where condition resembles. An entry that matches only that way raises a
// suspicion. If the page then ends empty, and a bounded search from the start of the list finds no
// match either, the query is rejected. The alternatives never select an entry, and are tried only
// on entries that the caller is allowed to see.
type listFilter struct {
	request.Filter
	params []param // the source of each of Fields
	// isNewest, if set, is another condition. See narrowScan.
	isNewest func(*ledger.Entry) (bool, error)
	// showsIndexEntries lets definitions, fences and rows pass the filter.
	showsIndexEntries bool

	prefix       param
	spacedPrefix []byte // the alternative to Prefix, or nil
	// rewind returns walks over the list from its start, whichever page was requested.
	rewind         func() []*feed.Walk
	settled        bool     // alternatives are no longer tried
	suspectsPrefix bool     // the suspicion concerns the prefix
	suspicion      *problem // the response if nothing matches
}

// isDiagnosing reports whether alternatives are tried on the next entry.
func (f *listFilter) isDiagnosing() bool { return !f.settled && f.suspicion == nil }

// matchesSpacedRecord is like MatchesRecord with the alternative prefix.
func (f *listFilter) matchesSpacedRecord(e *ledger.Entry) bool {
	if f.spacedPrefix == nil || !f.isDiagnosing() {
		return false
	}
	spaced := f.Filter
	spaced.Prefix = f.spacedPrefix
	return spaced.MatchesRecord(&e.Record)
}

// matchValue completes the match of an entry whose record has matched, and records the outcome.
// spaced indicates that the record matched only with the alternative prefix.
func (f *listFilter) matchValue(value []byte, spaced bool) (matches bool) {
	var corrections []jsonfilter.Correction
	if f.isDiagnosing() {
		corrections, matches = f.Fields.Diagnose(value)
	} else {
		matches = f.Fields.Matches(value)
	}
	switch {
	case !matches:
	case spaced:
		f.suspicion, f.suspectsPrefix = spaceMeant(f.prefix), true
	case corrections != nil:
		f.suspicion = f.explain(corrections)
	default:
		f.settled, f.suspicion = true, nil
		return true
	}
	return false
}

func (f *listFilter) explain(corrections []jsonfilter.Correction) *problem {
	var parts []string
	for _, c := range corrections {
		text := c.String()
		if p := f.params[slices.Index(f.Fields, c.Given)]; p.hasRawPlus() && c.Meant.Param == p.name {
			text += "; " + p.spellings()
		} else {
			text += " (in a URL: " + encodeParam(c.Meant.Param, c.Meant.Text) + ")"
		}
		parts = append(parts, text)
	}
	return badRequest(strings.Join(parts, "; "))
}

// checkMisreading returns a problem if there is a suspicion and the filter matches nothing.
func (f *listFilter) checkMisreading(c *call, r EntryReader) error {
	if f.suspicion == nil {
		return nil
	}
	if f.suspectsPrefix {
		if exists, err := (keyProbe{c, r, r.NextSeq()}).hasPrefix(f.prefix.value); err != nil || exists {
			f.suspicion, f.suspectsPrefix, f.spacedPrefix = nil, false, nil
			return err
		}
	}
	isComplete := true
	for _, walk := range f.rewind() {
		truncated, err := f.search(c, r, walk, recheckPages, maxScannedBytes)
		if err != nil || f.suspicion == nil {
			return err
		}
		isComplete = isComplete && !truncated
	}
	if !isComplete {
		return badRequest(f.suspicion.detail + "; only a part of the list was searched: if the query is meant as written, send + as %2B, or a filter with == instead of where")
	}
	return f.suspicion
}

// search passes the entries of walk through the filter until one matches, for at most the given
// number of pages of pageBytes each, and reports whether that limit ended it. It closes the walk.
func (f *listFilter) search(c *call, r EntryReader, walk *feed.Walk, pages, pageBytes int) (truncated bool, err error) {
	it := &filteredWalk{Walk: walk, c: c, reader: r, filter: f, scanLimit: maxScanned}
	defer it.Close()
	for ; pages > 0; pages-- {
		if it.scanned, it.bytes = 0, maxScannedBytes-pageBytes; it.Next() || !it.truncated {
			break
		}
	}
	return it.truncated, it.Err()
}

// diagnoseFeed prepares the detection for a read in seq order that starts at from.
func (f *listFilter) diagnoseFeed(c *call, r EntryReader, from uint64) {
	f.rewind = func() []*feed.Walk {
		end, only := r.NextSeq(), f.selectKeys(c)
		first, _ := seekFromTime(r, f, 0) // only saves work
		walks := []*feed.Walk{feed.Selected(r, only, first, end, len(f.Fields) == 0)}
		if from > first+maxScanned { // a follower's matches may all be recent
			walks = append(walks, feed.Selected(r, only, from-maxScanned, end, len(f.Fields) == 0))
		}
		return walks
	}
	if f.prefix.hasRawPlus() {
		f.spacedPrefix = []byte(f.prefix.withSpaces())
	}
}

// checkWatch rejects a misread watch before it starts at from, if existing entries show the mistake.
// It does not look for the mistake in evicted segments before from, because a watch of local entries
// must not wait for the object store.
func (f *listFilter) checkWatch(c *call, r EntryReader, from uint64) error {
	f.diagnoseFeed(c, r, from)
	if f.spacedPrefix == nil && !f.Fields.HasAlternatives() {
		return nil
	}
	end, local := r.NextSeq(), firstLocalSeq(r.Manifest())
	if f.spacedPrefix != nil && (local == 0 || from < local) {
		if exists, err := (keyProbe{c, r, end}).hasPrefix(string(f.spacedPrefix)); err != nil {
			return err
		} else if exists {
			f.suspicion, f.suspectsPrefix = spaceMeant(f.prefix), true
		}
	}
	first := min(from, max(local, end-min(end, watchProbeEntries)))
	probe := feed.Selected(r, f.selectKeys(c), first, min(end, first+watchProbeEntries), len(f.Fields) == 0)
	// A watch does not depend on entries before its start, so they may be unreadable.
	_, _ = f.search(c, r, probe, 1, watchProbeBytes)
	return f.checkMisreading(c, r)
}

// firstLocalSeq returns the seq after the newest evicted segment, or 0 if there is none.
func firstLocalSeq(m ledger.ManifestInfo) (seq uint64) {
	for _, s := range m.Segments {
		if s.Tier == "cold" {
			seq = max(seq, s.LastSeq+1)
		}
	}
	return seq
}

// watchedPrefix returns a prefix of all keys that the filter must see.
func (f *listFilter) watchedPrefix() string {
	prefix := string(f.Prefix)
	if f.spacedPrefix != nil && !f.settled {
		prefix, _, _ = strings.Cut(prefix, "+")
	}
	return prefix
}
