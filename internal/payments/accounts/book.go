package accounts

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json/v2"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/payments/terms"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

const (
	// RulesSuffix follows a book's records prefix in the key of its rules.
	RulesSuffix = "+rules"
	// Principal is the writer of a book's rules. No access key can have that name.
	Principal = ":accounts"
	// ContentType is that of a book's rules.
	ContentType = "application/json;kind=account-rules"
)

// A Book is a valid document of rules. Get one from Parse.
type Book struct {
	Records string `json:"records"`
	Lines   []Line `json:"accounts"`
	// DecidedBy is DecidedByNode, or "" if each request must state the bounds of its accounts.
	DecidedBy string `json:"decided_by,omitempty"`
	// TermsBy and ForceBy name the access keys, besides admins, that may change terms and force a debit.
	TermsBy []string `json:"terms_by,omitempty"`
	ForceBy []string `json:"force_by,omitempty"`
	// SetBy is the access key that has declared this version, or "" in an unprotected ledger.
	SetBy string `json:"set_by,omitempty"`
}

// DecidedByNode marks a book whose bounds and terms the node applies.
const DecidedByNode = "node"

// IsDecidedByNode reports whether the node applies the bounds and the terms of b, which may be nil.
func (b *Book) IsDecidedByNode() bool { return b != nil && b.DecidedBy == DecidedByNode }

// Version identifies the rules of b, whoever has declared them.
func (b *Book) Version() string {
	rules := *b
	rules.SetBy = ""
	sum := sha256.Sum256(rules.Encode())
	return hex.EncodeToString(sum[:8])
}

// A Line states the unit or the bounds of the accounts whose keys have its prefix and its suffix.
type Line struct {
	Prefix string `json:"prefix"`
	Suffix string `json:"suffix,omitempty"`
	Unit   string `json:"unit,omitempty"`
	Scale  *int   `json:"scale,omitempty"` // see Book.ScaleOf
	Min    Bound  `json:"min,omitempty"`
	Max    Bound  `json:"max,omitempty"`
}

// A Bound is an integer in its shortest decimal form, Unbounded, or "" if a line does not state it.
type Bound string

// Unbounded lifts the bound of a less specific line.
const Unbounded Bound = terms.None

// IsSet reports whether b is a number.
func (b Bound) IsSet() bool { return b != "" && b != Unbounded }

// An Account is what a book's lines say about one key.
type Account struct {
	Unit     string // "" if the key cannot take part in a transfer
	Min, Max Bound
}

// Bounds returns the bounds of a.
func (a Account) Bounds() terms.Bounds { return terms.ParseBounds(string(a.Min), string(a.Max)) }

// Encode returns the stored form of b.
func (b *Book) Encode() []byte {
	text, _ := json.Marshal(b) // Parse has accepted only valid UTF-8.
	return text
}

// RulesKey returns the key of the entry that stores b.
func (b *Book) RulesKey() string { return b.Records + RulesSuffix }

// Prefixes returns the prefixes of b's accounts in key order, without those that another one covers.
func (b *Book) Prefixes() []string {
	all := make([]string, len(b.Lines))
	for i := range b.Lines {
		all[i] = b.Lines[i].Prefix
	}
	slices.Sort(all)

	var outermost []string
	for _, prefix := range all {
		isCovered := len(outermost) > 0 && strings.HasPrefix(prefix, outermost[len(outermost)-1])
		if !isCovered {
			outermost = append(outermost, prefix)
		}
	}
	return outermost
}

// AllPrefixes returns the prefixes of b's accounts, and that of its records.
func (b *Book) AllPrefixes() []string { return append(b.Prefixes(), b.Records) }

// IsRecordKey reports whether key is under b's records prefix.
func (b *Book) IsRecordKey(key string) bool { return strings.HasPrefix(key, b.Records) }

// IsAccountKey reports whether key is under a prefix of b's accounts.
func (b *Book) IsAccountKey(key string) bool {
	for i := range b.Lines {
		if strings.HasPrefix(key, b.Lines[i].Prefix) {
			return true
		}
	}
	return false
}

// Account returns the unit and the bounds of a key. A key that sums holds has its account's unit.
func (b *Book) Account(key string) Account {
	if owner, isHeld := strings.CutSuffix(key, transfer.HeldSuffix); isHeld {
		return Account{Unit: b.lookUp(owner).Unit, Min: "0"}
	}
	return b.lookUp(key)
}

// ScaleOf returns the number of decimal places with which the amounts of a unit are printed.
func (b *Book) ScaleOf(unit string) (scale int, isSet bool) {
	for i := range b.Lines {
		if line := &b.Lines[i]; line.Unit == unit && line.Scale != nil {
			return *line.Scale, true
		}
	}
	return 0, false
}

// HasScales reports whether a unit of b has a scale.
func (b *Book) HasScales() bool {
	return slices.ContainsFunc(b.Lines, func(line Line) bool { return line.Scale != nil })
}

// lookUp takes each field from the most specific line that matches key and states that field.
func (b *Book) lookUp(key string) (a Account) {
	var minLine, maxLine *Line
	for i := range b.Lines {
		line := &b.Lines[i]
		if !line.matches(key) {
			continue
		}

		if line.Unit != "" {
			a.Unit = line.Unit // Parse has checked that all matching lines agree.
		}
		if line.Min != "" && line.overrides(minLine) {
			minLine, a.Min = line, line.Min
		}
		if line.Max != "" && line.overrides(maxLine) {
			maxLine, a.Max = line, line.Max
		}
	}
	return a
}

func (l *Line) matches(key string) bool {
	rest, hasPrefix := strings.CutPrefix(key, l.Prefix)
	return hasPrefix && strings.HasSuffix(rest, l.Suffix)
}

// hasSameKeys reports whether both lines have the same prefix and suffix.
func (l *Line) hasSameKeys(other Line) bool {
	return l.Prefix == other.Prefix && l.Suffix == other.Suffix
}

// overrides reports whether l is more specific than other, which may be nil. Both must match one key.
func (l *Line) overrides(other *Line) bool {
	switch {
	case other == nil:
		return true
	case len(l.Prefix) != len(other.Prefix):
		return len(l.Prefix) > len(other.Prefix)
	default:
		return len(l.Suffix) > len(other.Suffix)
	}
}

// covers reports whether l matches every key that other matches.
func (l *Line) covers(other *Line) bool {
	return strings.HasPrefix(other.Prefix, l.Prefix) && strings.HasSuffix(other.Suffix, l.Suffix)
}

// intersects reports whether some key matches both lines.
func (l *Line) intersects(other *Line) bool {
	sharesSuffix := strings.HasSuffix(l.Suffix, other.Suffix) || strings.HasSuffix(other.Suffix, l.Suffix)
	return Overlap(l.Prefix, other.Prefix) && sharesSuffix
}

// Overlap reports whether some key has both prefixes.
func Overlap(a, b string) bool { return strings.HasPrefix(a, b) || strings.HasPrefix(b, a) }
