package vectors

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/tlog"
)

// A statement is the model of an evidence file. Its methods return changed copies.
type statement struct {
	l                  *ledger
	prefix, start, end string
	history, values    bool
	from, to           int64 // the period [from, to); from is 0 if it has no start
	asOfTime           bool  // the end is written as as_of_time
	chain              []*segment
	asOf               uint64
	before, after      *entry
	shown              map[*segment][]int // positions of leaves; the default is the range and its neighbors
	erased, statuses   []*entry
	version            string // of the format; the default is 1
}

// timeOf returns the time of entry seq in a ledger without skipped entries.
func timeOf(seq int64) int64 { return firstTime + seq*1e6 }

func formatTime(micros int64) string {
	return time.UnixMicro(micros).UTC().Format("2006-01-02T15:04:05.000000Z")
}

// state returns the statement of the keys in [start, end), with values, up to the record of the
// newest segment.
func (l *ledger) state(start, end string) statement {
	after := l.entries[l.asOf()-l.skipped]
	return statement{l: l, start: start, end: end, values: true, to: after.Time, asOfTime: true, chain: l.chain, asOf: l.asOf(), after: after}
}

func (s statement) changed(change func(*statement)) statement {
	change(&s)
	return s
}

func (s statement) withHistory() statement { return s.changed(func(s *statement) { s.history = true }) }

func (s statement) during(from, to int64) statement {
	s.from, s.to, s.asOfTime = from, to, false
	return s
}

// showing selects the leaves of the i-th segment.
func (s statement) showing(i int, positions ...int) statement {
	shown := map[*segment][]int{}
	maps.Copy(shown, s.shown)
	s.shown, shown[s.chain[i]] = shown, positions
	return s
}

// bounds returns the key range, whose end is empty if it is unbounded.
func (s statement) bounds() (lo, hi string) {
	if hi = string(access.After(s.prefix)); hi == "" || s.end != "" && s.end < hi {
		hi = s.end
	}
	return max(s.prefix, s.start), hi
}

func (s statement) hasKey(e *entry) bool {
	lo, hi := s.bounds()
	return !e.isIndexEntry() && !e.isBefore(lo) && (hi == "" || e.isBefore(hi))
}

func (s statement) positions(g *segment) (out []int) {
	if out, ok := s.shown[g]; ok {
		return out
	}
	lo, hi := s.bounds()
	last := len(g.entries) - 1
	if hi != "" {
		last = min(last, g.search(hi))
	}
	for i := max(0, g.search(lo)-1); i <= last; i++ {
		out = append(out, i)
	}
	return out
}

// leaves returns the entries that the segments show.
func (s statement) leaves() (out []*entry) {
	for _, g := range s.chain {
		for _, i := range s.positions(g) {
			out = append(out, g.entries[i])
		}
	}
	return out
}

// selectFrom returns the result that follows from some entries.
func (s statement) selectFrom(entries []*entry) []*entry {
	entries = slices.DeleteFunc(slices.Clone(entries), func(e *entry) bool { return !s.hasKey(e) || e.Time < s.from || e.Time >= s.to })
	if s.history {
		slices.SortFunc(entries, func(a, b *entry) int { return cmp.Compare(a.Seq, b.Seq) })
		return entries
	}
	slices.SortFunc(entries, compareInSegment)
	entries = slices.CompactFunc(entries, func(a, b *entry) bool { return string(a.Key) == string(b.Key) })
	return slices.DeleteFunc(entries, func(e *entry) bool { return e.Op == tlog.OpDelete })
}

func (s statement) times() (from, to, asOf string) {
	if s.from != 0 {
		from = formatTime(s.from)
	}
	if s.asOfTime {
		return from, "", formatTime(s.to - 1)
	}
	return from, formatTime(s.to), ""
}

// idWith returns the statement's id with the given spelling of its times.
func (s statement) idWith(from, to, asOf string) string {
	digit, root := map[bool]string{false: "0", true: "1"}, s.l.root()
	return fmt.Sprintf("%x", sha256.Sum256([]byte(strings.Join([]string{"scribe-evidence-v" + cmp.Or(s.version, "1"), origin + s.l.restores, decimal(s.l.size()), b64(root[:]),
		b64(s.prefix), b64(s.start), b64(s.end), digit[s.history], digit[s.values], from, to, asOf, ""}, "\n"))))
}

// withOptional sets the fields that are not empty, given as names and values.
func (o object) withOptional(fields ...string) object {
	for field := range slices.Chunk(fields, 2) {
		if field[1] != "" {
			o = o.withBytes(field[0], field[1])
		}
	}
	return o
}

// row returns e as an element of "records".
func (s statement) row(e *entry) object {
	row := object{"seq": e.Seq, "time": formatTime(e.Time), "op": e.Op.String(), "size": e.ValueSize, "value_sha256": e.ValueHash.String()}.
		withOptional("key", string(e.Key), "content_type", e.ContentType, "principal", e.Principal)
	if e.secret != nil {
		return s.addSecret(row, e)
	}
	if s.values && e.Op == tlog.OpPut {
		return row.withBytes("value", string(e.value))
	}
	return row
}

// file returns the document. Its records and its id agree with the leaves that it shows, so a
// forgery fails only for what it omits.
func (s statement) file() object {
	from, to, asOf := s.times()
	bound := func(e *entry) object {
		return object{"record": e.base64(), "index": s.l.indexOf(e), "proof": hexList(s.l.pathOf(e))}
	}
	file := object{"format": "scribe-evidence-v" + cmp.Or(s.version, "1"), "id": s.idWith(from, to, asOf),
		"claim": object{"history": s.history, "values": s.values}.
			withOptional("prefix", s.prefix, "start", s.start, "end", s.end, "from_time", from, "to_time", to, "as_of_time", asOf),
		"records": listOf(s.selectFrom(s.leaves()), s.row), "verifier_key": ledgerKey.verifier, "checkpoint": s.l.checkpoint(),
		"as_of": s.asOf, "after": bound(s.after), "segments": listOf(s.chain, func(g *segment) object { return g.multi(s.positions(g)...) })}
	if s.before != nil {
		file["before"] = bound(s.before)
	}
	if len(s.statuses) > 0 {
		file["erasures"] = listOf(s.statuses, func(e *entry) object { return bound(e).with("status", string(e.value)) })
	}
	return file
}

// result returns what a verifier must report. The records come from the whole ledger.
func (s statement) result() object {
	records, inside, outside := s.selectFrom(s.l.entries), map[*entry]bool{}, map[string]bool{}
	for _, e := range append(s.leaves(), s.before, s.after) {
		switch {
		case e == nil || e.Op == tlog.OpSegment || e.isIndexEntry():
		case s.hasKey(e):
			inside[e] = true
		default:
			outside[string(e.Key)] = true
		}
	}
	want := s.l.result(object{"id": s.idWith(s.times()), "records": listOf(records, (*entry).describe),
		"neighbor_keys_b64": listOf(slices.Sorted(maps.Keys(outside)), b64), "other_records": fmt.Sprint(len(inside) - len(records))})
	if encrypted := slices.DeleteFunc(records, func(e *entry) bool { return e.secret == nil }); len(encrypted) > 0 {
		want["encrypted"] = listOf(encrypted, s.describeSecret)
	}
	return want
}
