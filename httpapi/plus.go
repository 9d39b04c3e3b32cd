package httpapi

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/jsonfilter"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/ledger"
)

// A raw + in a query is a plus sign, but standard libraries send a space that way. This file
// detects the queries in which a space was meant. Nothing here applies to %2B.

// hasRawPlus reports whether the value was sent with a + that was not percent-encoded.
func (p param) hasRawPlus() bool { return strings.Contains(p.raw, "+") }

// withSpaces returns the value as a form decoder reads it.
func (p param) withSpaces() string {
	value, _ := appendUnescaped(nil, strings.ReplaceAll(p.raw, "+", " ")) // validated by parseQuery
	return string(value)
}

// withSpaces returns q with each raw + in the named parameters replaced by a space. It also returns
// the parameters that had a raw +.
func (q *query) withSpaces(names ...string) (spaced query, suspects []param) {
	spaced.params = slices.Clone(q.params)
	for i, p := range q.params {
		if slices.Contains(names, p.name) && p.hasRawPlus() {
			suspects, spaced.params[i].value = append(suspects, p), p.withSpaces()
		}
	}
	return spaced, suspects
}

// spellings returns advice that shows the two unambiguous ways to send p.
func (p param) spellings() string {
	return fmt.Sprintf("+ in a query is a plus sign: send %[1]s=%.1024[2]s for a space, or %[1]s=%.1024[3]s for a plus sign",
		p.name, strings.ReplaceAll(p.raw, "+", "%20"), strings.ReplaceAll(p.raw, "+", "%2B"))
}

// spaceMeant returns the problem for parameters that match nothing but would match with spaces.
func spaceMeant(params ...param) *problem {
	advice := make([]string, len(params))
	for i, p := range params {
		advice[i] = p.spellings()
	}
	return badRequest("no key matches as written, but one would match with a space; " + strings.Join(advice, "; "))
}

// parseWhereParam parses a where condition. It reads a raw + as a plus sign, and adds the reading
// as a space to the condition's Alternatives, with which listFilter detects a misread query.
func parseWhereParam(p param) (*jsonfilter.Condition, error) {
	cond, err := jsonfilter.ParseWhere(p.value)
	if err != nil {
		return nil, badRequest("where: " + err.Error())
	}
	if p.hasRawPlus() {
		if spaced, err := jsonfilter.ParseWhere(p.withSpaces()); err == nil {
			cond.Alternatives = append(cond.Alternatives, spaced)
		}
	}
	return cond, nil
}

// parseFilterParam parses a filter expression. The language has no + operator, so a raw + between
// tokens shows that the sender encodes spaces that way. A raw + that occurs only in strings is
// ambiguous. If the wrong reading would match nothing, the + is read as a plus sign, because the
// empty result then reveals a mistake. Otherwise the filter is rejected.
func parseFilterParam(p param) (*jsonfilter.Condition, error) {
	cond, err := jsonfilter.Parse(p.value)
	if p.hasRawPlus() {
		spaced, spacedErr := jsonfilter.Parse(p.withSpaces())
		// An encoder escapes these characters, so they show that a person typed the filter. A
		// person may use + as both a space and a plus sign in one filter.
		isTyped := strings.ContainsAny(p.raw, `="<>`) && strings.ContainsAny(p.value, "\"'`")
		switch {
		case err != nil && !isTyped:
			cond, err = spaced, spacedErr
		case err != nil || spacedErr != nil:
		case cond.RequiresStrings("+"):
			cond.Alternatives = append(cond.Alternatives, spaced)
		default:
			return nil, badRequest("filter: a string is ambiguous; " + p.spellings())
		}
	}
	if err != nil {
		return nil, badRequest("filter: " + err.Error())
	}
	return cond, nil
}

// keyProbe looks for live keys that the caller is allowed to see.
type keyProbe struct {
	c      *call
	source feed.Source
	size   uint64 // the number of entries that the probe sees
}

// hasKeyIn reports whether a key exists in [start, end). A nil end means no upper bound.
func (k keyProbe) hasKeyIn(start, end []byte) (bool, error) {
	if end = k.c.auth.clientEnd(end); k.size == 0 || end != nil && string(start) >= string(end) {
		return false, nil
	}
	walk := feed.Scan(k.source, ledger.ScanOptions{KeysOnly: true, AsOf: k.size - 1, Yield: k.c.turn.yield}, k.c.auth.visibleSpans(start, end))
	defer walk.Close()
	return walk.Next(), walk.Err()
}

func (k keyProbe) hasPrefix(prefix string) (bool, error) {
	return k.hasKeyIn([]byte(prefix), access.After(prefix))
}

// isOnlySecond reports whether the first key range is empty and the second is not.
func (k keyProbe) isOnlySecond(start1, end1, start2, end2 []byte) (bool, error) {
	if found, err := k.hasKeyIn(start1, end1); found || err != nil {
		return false, err
	}
	return k.hasKeyIn(start2, end2)
}

// checkBounds returns a problem if a raw + in prefix, start or end stands for a space. It detects
// two cases. In the first, the range is empty only because of the +. In the second, start or end
// names a key that exists only if the + is a space. The second case would skip or add keys without
// emptying the range. It takes at most six seeks.
func (k keyProbe) checkBounds(q *query) error {
	spaced, suspects := q.withSpaces("prefix", "start", "end")
	if suspects == nil {
		return nil
	}
	start, end, _ := q.parseBounds() // validated by the caller
	spacedStart, spacedEnd, _ := spaced.parseBounds()
	misread, err := k.isOnlySecond(start, end, spacedStart, spacedEnd)
	for _, p := range suspects {
		if p.name != "prefix" && !misread && err == nil {
			plus, space := trimBound(p.value), trimBound(p.withSpaces())
			misread, err = k.isOnlySecond([]byte(plus), access.After(plus), []byte(space), access.After(space))
		}
	}
	if misread {
		return spaceMeant(suspects...)
	}
	return err
}

// trimBound removes the suffix that callers add to a key to get a bound just after it.
func trimBound(bound string) string {
	for _, suffix := range []string{"\x00", "\xff", "\uffff", "~"} {
		bound = strings.TrimSuffix(bound, suffix)
	}
	return bound
}

// encodeParam returns name=value with no raw +.
func encodeParam(name, value string) string {
	return name + "=" + strings.ReplaceAll(url.QueryEscape(value), "+", "%20")
}
