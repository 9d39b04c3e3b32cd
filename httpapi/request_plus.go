package httpapi

import (
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/internal/storage/jsonfilter"
	"github.com/scribe-ledger/scribe/ledger"
)

// A raw + in a query is a plus sign, but standard libraries send a space that way. This file
// rejects a list that is empty only for that reason. Nothing here applies to %2B.

// hasRawPlus reports whether the value was sent with a + that was not percent-encoded.
func (p param) hasRawPlus() bool { return strings.Contains(p.raw, "+") }

// withSpaces returns the value as a form decoder reads it.
func (p param) withSpaces() string {
	value, _ := appendUnescaped(nil, strings.ReplaceAll(p.raw, "+", " ")) // validated by parseQuery
	return string(value)
}

// isAmbiguous reports whether p selects entries, and has a raw + that may stand for a space.
func (p param) isAmbiguous() bool {
	if !p.hasRawPlus() {
		return false
	}
	switch p.name {
	case "prefix", "start", "end", "where":
		return true
	case "eq", "from", "to":
		_, isTime := request.ParseTime(p.value) // an offset works either way
		return !isTime
	case "filter": // see parseCondition
		_, err := jsonfilter.Parse(p.value)
		_, spacedErr := jsonfilter.Parse(p.withSpaces())
		return err == nil && spacedErr == nil
	}
	return false
}

// withSpaces returns q with a space for each raw + in its ambiguous parameters. It also returns
// those parameters. If one is a lower bound, the result selects only keys that have its first space.
func (q *query) withSpaces() (spaced query, suspects []param) {
	spaced = query{params: slices.Clone(q.params), isProbe: true}
	for i, p := range q.params {
		if p.isAmbiguous() {
			suspects, spaced.params[i] = append(suspects, p), param{name: p.name, value: p.withSpaces()}
		}
	}
	for _, p := range suspects {
		if upper := map[string]string{"start": "end", "from": "to"}[p.name]; upper != "" {
			// A space sorts before +, so the lower bound now also admits keys without a space there.
			// Those begin at "!", the successor of a space.
			head, _, _ := strings.Cut(p.raw, "+")
			spaced.capBound(upper, param{raw: head}.withSpaces()+"!")
		}
	}
	return spaced, suspects
}

// capBound reduces the upper bound with the given name to at most limit.
func (q *query) capBound(name, limit string) {
	i := slices.IndexFunc(q.params, func(p param) bool { return p.name == name })
	if i < 0 {
		q.params = append(q.params, param{name: name, value: limit})
	} else if bound := &q.params[i].value; *bound == "" || *bound > limit {
		*bound = limit
	}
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
	return badRequest("nothing matches as written, but something would match with a space; " + strings.Join(advice, "; "))
}

// parseCondition parses a where or filter parameter. The filter language has no + operator, so a
// raw + between tokens shows that the sender encodes spaces that way. Any other + is a plus sign.
func parseCondition(p param) (*jsonfilter.Condition, error) {
	if p.name == "where" {
		return jsonfilter.ParseWhere(p.value)
	}
	cond, err := jsonfilter.Parse(p.value)
	// An encoder escapes these characters, so they show that a person typed the filter. A person may
	// use + as both a space and a plus sign in one filter.
	isTyped := strings.ContainsAny(p.raw, `="<>`) && strings.ContainsAny(p.value, "\"'`")
	if err != nil && p.hasRawPlus() && !isTyped {
		return jsonfilter.Parse(p.withSpaces())
	}
	return cond, err
}

// recheckPages limits the search for an entry that matches as written. Its unit is the work allowed
// for one page.
const recheckPages = 4

// checkSpaces is called if the page for q is empty. It returns a problem if that page has an entry
// with spaces for raw plus signs, and the whole list as written is certain to have none.
func (list listRoute) checkSpaces(h listHandler, c *call, q *query) error {
	spaced, suspects := q.withSpaces()
	if suspects == nil {
		return nil
	}
	if isFound, _ := list.probe(h, c, &spaced, 1); !isFound {
		return nil
	}
	isIndexQuery := slices.Contains(c.req.route.params, "eq") // whose from is a value, not a seq
	whole := query{isProbe: true, params: slices.DeleteFunc(slices.Clone(q.params), func(p param) bool {
		return p.name == "cursor" || p.name == "before" || (p.name == "from" && !isIndexQuery)
	})}
	if _, isEmpty := list.probe(h, c, &whole, recheckPages); !isEmpty {
		return nil
	}
	return spaceMeant(suspects...)
}

// probe looks for an entry in the list that q selects, without affecting the response. Both results
// are false if the search fails or exceeds the given number of pages. NDJSON has no such limit.
func (list listRoute) probe(h listHandler, c *call, q *query, pages int) (isFound, isEmpty bool) {
	head := c.resp.head
	defer func() { c.resp.head = head }()
	err := list(h, c, q, func(it *filteredWalk, p page) error {
		defer it.Close()
		if !p.ndjson {
			it.scanLimit = c.thresholds().Value("httpapi.maxScanned", maxScanned)
		}
		for ; pages > 0 && !isFound && !isEmpty; pages-- {
			it.scanned, it.bytes = 0, 0
			isFound = it.Next()
			isEmpty = !isFound && !it.truncated
		}
		return it.Err()
	})
	return isFound && err == nil, isEmpty && err == nil
}

// keyProbe looks for live keys that the caller is allowed to see.
type keyProbe struct {
	c      *call
	source feed.Source
	size   uint64 // the number of entries that the probe sees
}

// hasKeyIn reports whether a key exists in [start, end). A nil end means no upper bound.
func (k keyProbe) hasKeyIn(start, end []byte) (bool, error) {
	if end = k.c.auth.clientEnd(end); k.size == 0 || (end != nil && string(start) >= string(end)) {
		return false, nil
	}
	walk := feed.Scan(k.source, ledger.ScanOptions{KeysOnly: true, AsOf: k.size - 1, Yield: k.c.turn.yield}, k.c.auth.visibleSpans(start, end))
	defer walk.Close()
	return walk.Next(), walk.Err()
}

// checkBounds returns a problem if the key range of a proof is empty as written, but not with
// spaces for raw plus signs. Otherwise it adds the query's hint to the response.
func (k keyProbe) checkBounds(q *query) error {
	spaced, suspects := q.withSpaces()
	if suspects == nil {
		return nil
	}
	k.c.addHint(q, nil)
	start, end, _ := q.parseBounds() // validated by the caller
	if isFound, err := k.hasKeyIn(start, end); isFound || err != nil {
		return err
	}
	start, end, _ = spaced.parseBounds()
	if isFound, err := k.hasKeyIn(start, end); !isFound {
		return err
	}
	return spaceMeant(suspects...)
}
