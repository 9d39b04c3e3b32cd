package stateproof

import (
	"bytes"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

const maxPrefixes = access.MaxPrefixes

// A Scope is the keys with one of its prefixes, or all keys if it is empty. The prefixes ascend, and
// none is empty or starts another.
type Scope []string

func (s Scope) isValid() bool {
	for i, prefix := range s {
		if prefix == "" || (i > 0 && (prefix < s[i-1] || strings.HasPrefix(prefix, s[i-1]))) {
			return false
		}
	}
	return true
}

// HasKey reports whether key is in s.
func (s Scope) HasKey(key []byte) bool {
	return len(s) == 0 || slices.ContainsFunc(s, func(prefix string) bool { return bytes.HasPrefix(key, []byte(prefix)) })
}

// Covers reports whether s has every key of span that own has. Unlike s, own can be in any order.
func (s Scope) Covers(span Span, own Scope) bool {
	scope := access.Principal{Prefixes: s}
	return len(s) == 0 || !slices.ContainsFunc(own.Spans(span), func(part access.Span) bool { return !scope.CoversSpan(part) })
}

// Spans returns the parts of span that are in s.
func (s Scope) Spans(span Span) []access.Span {
	if len(span.End) == 0 {
		span.End = nil
	}
	if len(s) == 0 {
		s = nil
	}
	return (&access.Principal{Prefixes: s}).Spans(access.Span(span))
}

// Narrow returns the keys of s that have prefix, and reports whether there can be any.
func (s Scope) Narrow(prefix string) (Scope, bool) {
	if prefix != "" && s.HasKey([]byte(prefix)) {
		return Scope{prefix}, true
	}
	narrow := slices.DeleteFunc(slices.Clone(s), func(p string) bool { return !strings.HasPrefix(p, prefix) })
	return narrow, len(s) == 0 || len(narrow) > 0
}

// PrefixSpan returns the keys that have prefix.
func PrefixSpan(prefix string) Span { return Span{[]byte(prefix), access.After(prefix)} }
