package httpapi

import (
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
)

// checkIgnoredValues rejects a parameter that was meant as eq: either the path of a field, or eq in
// the form in which some libraries send a list, such as eq[]. Ignoring the parameter would return
// the documents for all values of the field.
func checkIgnoredValues(c *call, d *index.Definition) error {
	all, _ := parseQuery(c.req.rawQuery()) // validated by the caller
	for _, p := range all.params {
		name, _, _ := strings.Cut(p.name, "[")
		isField := slices.ContainsFunc(d.Fields, func(f index.Field) bool { return f.Path == p.name })
		if (isField || strings.EqualFold(name, "eq")) && !slices.Contains(c.req.route.params, p.name) {
			return badRequest(fmt.Sprintf("a query does not support the parameter %.80q; send one eq for each field, in order: %s",
				access.Redact(p.name), d.DescribeFields()))
		}
	}
	return nil
}

// checkQueryValues returns a problem if a raw + in eq, from or to stands for a space. It detects
// two cases. In the first, the answer is empty only because of the +. In the second, no value
// begins with the from or to bound as written, but one does if the + is a space. The second case
// would skip or add documents without emptying the answer.
func checkQueryValues(r EntryReader, q *query, iq ledger.IndexQuery) error {
	spaced, suspects := q.withSpaces("eq", "from", "to")
	if suspects == nil {
		return nil
	}
	written, _ := q.parseIndexValues() // validated by the caller
	meant, _ := spaced.parseIndexValues()
	pairs := [][2]index.Query{{written, meant}}
	for _, p := range suspects {
		if p.name != "eq" && iq.Index.Fields[len(written.Eq)].Type == index.Text {
			pairs = append(pairs, [2]index.Query{valuesWithPrefix(written.Eq, p.value), valuesWithPrefix(meant.Eq, p.withSpaces())})
		}
	}
	for _, pair := range pairs {
		if misread, err := hasOnlySecond(r, iq, pair); misread {
			return spaceMeant(suspects...)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// valuesWithPrefix returns a prefix query. The index's leading fields must equal the values in eq,
// and the next field, a text field, must start with trimBound(bound).
func valuesWithPrefix(eq []string, bound string) index.Query {
	prefix := trimBound(bound)
	return index.Query{Eq: eq, From: prefix, To: string(access.After(prefix))}
}

// hasOnlySecond reports whether iq finds no document for the first values, and one for the second.
func hasOnlySecond(r EntryReader, iq ledger.IndexQuery, values [2]index.Query) (bool, error) {
	first, firstErr := iq.Index.Span(values[0])
	second, secondErr := iq.Index.Span(values[1])
	if firstErr != nil || secondErr != nil { // a time's offset or a number's exponent
		return false, nil
	}
	iq.KeysOnly, iq.MaxWork = true, maxQueryWork
	probe := func(s index.Span) (isFound, isEmpty bool, err error) {
		iq.Span = s
		walk, at := feed.Query(r, iq)
		defer walk.Close()
		isFound = walk.Next()
		return isFound, !isFound && !at.IsTruncated && walk.Err() == nil, walk.Err()
	}
	if _, isEmpty, err := probe(first); !isEmpty {
		return false, err
	}
	isFound, _, err := probe(second)
	return isFound, err
}
