package accounts

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// The limits of a document. Every add of every transfer is compared with each line.
const (
	MaxDocumentBytes = 64 << 10
	MaxLines         = 512
	maxPrefixBytes   = 512 // also of a suffix
	maxUnitBytes     = 64
	MaxScale         = 38 // an amount has at most 39 digits
	maxNames         = 64 // in terms_by, and in force_by
)

// ErrTooLarge is the error of a document above MaxDocumentBytes.
var ErrTooLarge error = Violate(RuleDocument, "", "the document is too large; the limit is %d bytes", MaxDocumentBytes)

// Parse decodes and validates a document of rules. It returns a *Violation for any other text.
func Parse(text []byte) (*Book, error) {
	b := new(Book)
	if err := decode(text, b); err != nil {
		return nil, err
	}

	// A request can leave decided_by to the earlier version, so only a complete book has this check.
	if len(b.TermsBy)+len(b.ForceBy) > 0 && !b.IsDecidedByNode() {
		return nil, Violate(RuleDocument, b.Records, `"terms_by" and "force_by" need "decided_by":%q`, DecidedByNode)
	}
	return b, nil
}

// A Request is a document as an admin sends it. Only its Book is stored.
type Request struct {
	Book
	// PartialPrefix confirms the prefixes of the new lines; see Book.CheckNewLines.
	PartialPrefix bool `json:"partial_prefix"`
	// BaseVersion is the Book.Version of the rules that the admin has edited, or nil.
	Base *string `json:"version"`
}

// BaseVersion returns the version that r is based on, or "".
func (r *Request) BaseVersion() string { return *cmp.Or(r.Base, new("")) }

// Complete returns a copy of the book in a request. The fields that it omits keep their values in the earlier
// version, which may be nil, so that a client which does not know a field cannot remove it.
func (b Book) Complete(earlier *Book) *Book {
	if earlier == nil {
		return &b
	}

	b.DecidedBy = cmp.Or(b.DecidedBy, earlier.DecidedBy)
	if b.TermsBy == nil {
		b.TermsBy = earlier.TermsBy
	}
	if b.ForceBy == nil {
		b.ForceBy = earlier.ForceBy
	}

	b.Lines = slices.Clone(b.Lines)
	for i := range b.Lines {
		line := &b.Lines[i]
		scale, hadScale := earlier.ScaleOf(line.Unit)
		if _, hasScale := b.ScaleOf(line.Unit); hadScale && !hasScale {
			line.Scale = &scale
		}
	}
	return &b
}

// ParseRequest is like Parse for a Request.
func ParseRequest(text []byte) (*Request, error) {
	r := new(Request)
	if err := decode(text, r); err != nil {
		return nil, err
	}

	// A script that has lost the version would otherwise overwrite the rules.
	if r.Base != nil && *r.Base == "" {
		return nil, Violate(RuleDocument, r.Records, `"version" is empty; omit it to replace any version`)
	}
	return r, nil
}

func decode(text []byte, document interface{ validate() *Violation }) error {
	if len(text) > MaxDocumentBytes {
		return ErrTooLarge
	}

	// A misspelled or repeated field would silently leave an account without its bound.
	if err := json.Unmarshal(text, document, json.RejectUnknownMembers(true)); err != nil {
		return Violate(RuleDocument, "", "%s", explainJSON(err))
	}

	if v := document.validate(); v != nil {
		return v
	}
	return nil
}

// explainJSON describes an error of the decoder without the names of Go's types.
func explainJSON(err error) string {
	if e, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return fmt.Sprintf("the document is not valid JSON at byte %d: %v", e.ByteOffset, e.Err)
	}

	e, ok := errors.AsType[*json.SemanticError](err)
	switch {
	case !ok || e.JSONPointer == "":
		return `the document must be a JSON object with the fields "records" and "accounts"`
	case errors.Is(e.Err, json.ErrUnknownName):
		return fmt.Sprintf(`the field %s is unknown; a document has "records", "accounts", "decided_by", "terms_by", `+
			`"force_by" and "version", and each line of "accounts" has "prefix", "suffix", "unit", "scale", "min" and "max"`, e.JSONPointer)
	case errors.Is(e.Err, errBound):
		return fmt.Sprintf("the field %s %v", e.JSONPointer, errBound)
	default:
		return fmt.Sprintf("the field %s has the wrong type", e.JSONPointer)
	}
}

var errBound = fmt.Errorf("must be %q, or a signed 128-bit integer in the smallest unit, such as cents", Unbounded)

// UnmarshalJSON accepts a bound with or without quotes.
func (b *Bound) UnmarshalJSON(text []byte) error {
	digits := string(text)
	if unquoted, err := strconv.Unquote(digits); err == nil {
		digits = unquoted
	}

	if Bound(digits) == Unbounded {
		*b = Unbounded
		return nil
	}

	n, err := integer.Parse([]byte(digits))
	if err != nil {
		return errBound
	}
	*b = Bound(n.String())
	return nil
}

func (b *Book) validate() *Violation {
	if b.Records == "" || len(b.Records) > maxPrefixBytes {
		return Violate(RuleDocument, "", `"records" must be the prefix of the transfers' keys, with 1 to %d bytes`, maxPrefixBytes)
	}
	if len(b.Lines) == 0 || len(b.Lines) > MaxLines {
		return Violate(RuleDocument, b.Records, `"accounts" must have 1 to %d lines`, MaxLines)
	}
	if b.DecidedBy != "" && !b.IsDecidedByNode() {
		return Violate(RuleDocument, b.Records, `"decided_by" must be %q, or absent`, DecidedByNode)
	}
	for _, names := range [][]string{b.TermsBy, b.ForceBy} {
		if len(names) > maxNames || slices.Contains(names, "") {
			return Violate(RuleDocument, b.Records, `"terms_by" and "force_by" each list the names of at most %d access keys`, maxNames)
		}
	}

	for i := range b.Lines {
		line := &b.Lines[i]
		if v := cmp.Or(line.validate(i), b.checkAgainstEarlierLines(i)); v != nil {
			return v
		}
		if Overlap(line.Prefix, b.Records) {
			return Violate(RuleDocument, line.Prefix, "the accounts overlap the records under %q; give each its own prefix", b.Records)
		}
	}

	// A line that no unit reaches has a mistyped prefix or suffix, and would bound nothing.
	for i := range b.Lines {
		line := &b.Lines[i]
		givesUnit := func(other Line) bool { return other.Unit != "" && other.intersects(line) }
		if !slices.ContainsFunc(b.Lines, givesUnit) {
			return Violate(RuleDocument, line.Prefix, `no line gives the accounts of line %d a "unit"`, i+1)
		}
	}
	return nil
}

// validate checks the line with index i by itself.
func (l *Line) validate(i int) *Violation {
	fail := func(format string, args ...any) *Violation {
		return Violate(RuleDocument, l.Prefix, `line %d of "accounts" %s`, i+1, fmt.Sprintf(format, args...))
	}
	isInvisible := func(r rune) bool { return !unicode.IsGraphic(r) || unicode.IsSpace(r) }

	switch {
	case l.Prefix == "" || len(l.Prefix) > maxPrefixBytes || len(l.Suffix) > maxPrefixBytes:
		return fail(`needs a "prefix" of 1 to %d bytes, and its "suffix" has the same limit`, maxPrefixBytes)
	case strings.HasSuffix(l.Suffix, transfer.HeldSuffix):
		return fail("ends in %s, but a held amount takes its rules from its account", transfer.HeldSuffix)
	case l.Unit == "" && l.Min == "" && l.Max == "":
		return fail(`states no "unit", "min" or "max"`)
	case len(l.Unit) > maxUnitBytes || strings.ContainsFunc(l.Unit, isInvisible):
		return fail(`has the unit %q, but a unit is a word of at most %d bytes`, l.Unit, maxUnitBytes)
	case l.Scale != nil && (l.Unit == "" || *l.Scale < 0 || *l.Scale > MaxScale):
		return fail(`has a "scale", which must be the number of decimal places of its "unit", from 0 to %d`, MaxScale)
	case l.Min.IsSet() && l.Max.IsSet() && compare(string(l.Min), string(l.Max)) > 0:
		return fail("has the minimum %s above its maximum %s", l.Min, l.Max)
	}
	return nil
}

func (b *Book) checkAgainstEarlierLines(i int) *Violation {
	line := &b.Lines[i]
	for j := range b.Lines[:i] {
		earlier := &b.Lines[j]
		if line.hasSameKeys(*earlier) {
			return Violate(RuleDocument, line.Prefix, "lines %d and %d have the same prefix and suffix; join them", j+1, i+1)
		}

		unitsDiffer := line.Unit != "" && earlier.Unit != "" && line.Unit != earlier.Unit
		if unitsDiffer && line.intersects(earlier) {
			return Violate(RuleDocument, line.Prefix, "lines %d and %d can match one key, and give it the units %s and %s",
				j+1, i+1, earlier.Unit, line.Unit)
		}

		scalesDiffer := line.Scale != nil && earlier.Scale != nil && *line.Scale != *earlier.Scale
		if scalesDiffer && line.Unit == earlier.Unit {
			return Violate(RuleDocument, line.Prefix, "lines %d and %d give the unit %s different scales", j+1, i+1, line.Unit)
		}
	}
	return nil
}

// CheckBase returns a *Violation if b is an edit of the version base, and would undo a change since. The
// current version may be nil, and base may be empty.
func (b *Book) CheckBase(current *Book, base string) error {
	if current == nil || base == "" || base == current.Version() || b.Version() == current.Version() {
		return nil
	}
	return Violate(RuleVersion, b.Records, "the rules have changed since this document was read; "+
		"read them again with scribe accounts show --json, and repeat your change")
}

// CheckChange returns a *Violation unless next keeps every account of b, its unit and its scale. Otherwise a change
// could free a balance from the rules, or turn euros into dollars.
func (b *Book) CheckChange(next *Book) error {
	const remedy = "to do that, drop the book and declare it again"
	if b.IsDecidedByNode() && !next.IsDecidedByNode() {
		return Violate(RuleChange, b.Records, "the new rules remove decided_by, and with it every freeze and limit; %s", remedy)
	}

	for i := range b.Lines {
		old := &b.Lines[i]
		if !next.IsAccountKey(old.Prefix) {
			return Violate(RuleChange, old.Prefix, "the new rules remove these accounts; %s", remedy)
		}

		keepsUnit := func(line Line) bool { return line.Unit == old.Unit && line.covers(old) }
		if old.Unit != "" && !slices.ContainsFunc(next.Lines, keepsUnit) {
			return Violate(RuleChange, old.Prefix, "the new rules take the unit %s from accounts that end in %q; %s",
				old.Unit, old.Suffix, remedy)
		}

		// Every earlier statement would show other amounts.
		if scale, isSet := next.ScaleOf(old.Unit); old.Scale != nil && (!isSet || scale != *old.Scale) {
			return Violate(RuleChange, old.Prefix, "the new rules change the scale of %s, which is %d; %s", old.Unit, *old.Scale, remedy)
		}
	}
	return nil
}

// compare compares two valid integers.
func compare(a, b string) int {
	x, _ := integer.Parse([]byte(a))
	y, _ := integer.Parse([]byte(b))
	return x.Cmp(y)
}
