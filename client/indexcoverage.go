package client

import (
	"strconv"
	"strings"
)

// IndexCoverage states whether the answer to an index query may omit documents.
type IndexCoverage struct {
	// Uncovered counts the documents that may match, but that the index cannot evaluate: they are
	// encrypted or not JSON, or a queried field has another type or is too long.
	Uncovered uint64
	// Exact is false if there may be more. That is always so for an index without a supplement, which
	// also omits every document that lacks one of its fields; see [Client.RebuildIndex].
	Exact bool
}

// IsComplete reports whether the answer has every matching document.
func (v IndexCoverage) IsComplete() bool { return v.Exact && v.Uncovered == 0 }

// parseCoverage parses X-Scribe-Uncovered. A server that does not send it guarantees nothing.
func parseCoverage(header string) IndexCoverage {
	digits, isBound := strings.CutSuffix(header, "+")
	n, err := strconv.ParseUint(digits, 10, 63)
	if err != nil {
		return IndexCoverage{}
	}
	return IndexCoverage{Uncovered: n, Exact: !isBound}
}
