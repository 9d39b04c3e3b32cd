package datafile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/admin/bulk/xlsx"
	"github.com/scribe-ledger/scribe/internal/base/lazy"
)

// Type is the type of a table's column.
type Type string

const (
	Text    Type = "text"
	Number  Type = "number"
	Date    Type = "date" // possibly with a time of day
	Boolean Type = "boolean"
)

// TypeOptions selects the types of a table's columns. By default, all are text.
type TypeOptions struct {
	Named       map[string]Type // by column name
	Infer       bool            // give each other column the type that all of its cells have
	DecimalMark string          // "." or ","; if empty, each column's cells decide
	DateOrder   string          // "dmy", "mdy" or "ymd"; if empty, each column's cells decide
	Century     int             // the first of the hundred years that two digits can mean; 0 requires four
	Zone        *time.Location  // of times that have none; may be nil
}

// IsSet reports whether any type is named or inferred.
func (o TypeOptions) IsSet() bool { return o.Infer || len(o.Named) > 0 }

// identifierPattern matches digits that are probably no quantity, such as 007, a telephone number, a
// card number, an IPv4 address or 12E3.
var identifierPattern = lazy.Regexp(`^(0\d|\pL+-\d|(\+[\d ]{8,}|\d{16,}|\d+[eE]\d+|\d+( \d+){2,}|\d+(\.[0-2]\d\d){3})$)|\d-\d`)

// columnType narrows down the notation of a column as it observes the cells.
type columnType struct {
	named      Type       // empty if the type is inferred
	candidates []notation // those that fit all cells so far; none for text
	hasValues  bool
	currency   string // the first currency, or unit of a number format

	ambiguities   []ambiguity // at most one for each pair of candidates
	hasOtherCells bool        // some cell does not look like a date with a two-digit year
	list          listReading
	// hasOtherWords indicates that some cell is not "no", which is also the code of Norway and Norwegian.
	hasOtherWords bool
}

// An ambiguity is the first cell of a column for which two notations have different values.
type ambiguity struct {
	a, b notation
	text string
	line int
}

// isBetween reports whether both notations of x are in list.
func (x ambiguity) isBetween(list ...notation) bool {
	has := func(n notation) bool {
		return slices.ContainsFunc(list, func(m notation) bool { return m.variant == n.variant })
	}
	return has(x.a) && has(x.b)
}

// parseCell returns the canonical form of a cell, or "". A workbook's numbers and dates are not
// parsed from their display.
func (n notation) parseCell(text string, stored xlsx.Value) string {
	switch {
	case stored.Kind == xlsx.Number && n.of == Number:
		return parsePointNumber(stored.Text)
	case stored.Text != "":
		return n.parse(stored.Text)
	}
	return n.parse(text)
}

// isEvident reports whether text, which has this notation, is a reason to infer its type.
func (n notation) isEvident(text string, stored xlsx.Value) bool {
	if n.of == Number {
		return !identifierPattern().MatchString(text)
	}
	return stored.Kind == xlsx.Date || (stored.Text == "" && strings.Trim(text, "0123456789") != "")
}

// readCell returns the trimmed text of a cell. In a column that is named a number, it separates a
// currency that has letters. Inference does not, because EUR 5 could as well be an identifier.
func (c *columnType) readCell(cell string) (text, currencyName string) {
	text = strings.TrimSpace(cell)
	if c.named == Number {
		currencyName, text = cutCurrencyName(text)
	}
	return text, currencyName
}

// observe drops the candidates that do not fit a cell, which readCell has split.
func (c *columnType) observe(text, currencyName string, stored xlsx.Value, line int) {
	if isMissing(text) && stored.Text == "" {
		return
	}
	c.hasOtherCells = c.hasOtherCells || !shortYearLast().MatchString(text)
	if len(c.candidates) == 0 {
		return
	}
	c.hasValues = true
	if symbol := cmp.Or(stored.Unit, currencyName, strings.TrimFunc(text, func(c rune) bool { return !isCurrency(c) })); symbol != "" {
		c.currency = cmp.Or(c.currency, symbol)
		if symbol != c.currency {
			c.candidates = nil
		}
	}
	fitting, values := c.candidates[:0], make([]string, 0, 4)
	for _, n := range c.candidates {
		value := n.parseCell(text, stored)
		if value == "" || (c.named == "" && !n.isEvident(text, stored)) {
			continue
		}
		for i, other := range values {
			if other != value && !slices.ContainsFunc(c.ambiguities, func(x ambiguity) bool { return x.isBetween(fitting[i], n) }) {
				c.ambiguities = append(c.ambiguities, ambiguity{fitting[i], n, strings.Clone(text), line})
			}
		}
		fitting, values = append(fitting, n), append(values, value)
	}
	c.candidates = fitting
	c.list.observe(text, stored, line)
	c.hasOtherWords = c.hasOtherWords || !strings.EqualFold(text, "no")
}

// result returns the type that all observed cells have.
func (c *columnType) result() Type {
	if len(c.candidates) == 0 || !c.hasValues || !c.hasOtherWords {
		return cmp.Or(c.named, Text)
	}
	return c.candidates[0].of
}

// findColumn returns the index of the column with a name, preferably in the same case, or -1.
func (t *table) findColumn(name string) int {
	if i := slices.Index(t.fields, name); i >= 0 {
		return i
	}
	return slices.IndexFunc(t.fields, func(field string) bool { return sameName(field, name) })
}

// initTypes sets the candidates of each column, unless a survey has already narrowed them.
func (t *table) initTypes() error {
	if t.types != nil || t.Key == nil {
		return nil
	}
	t.types = make([]columnType, len(t.fields))
	for name, named := range t.Types.Named {
		i := t.findColumn(name)
		if i < 0 {
			return t.unknownColumnError(name)
		}
		if t.types[i].named != "" {
			return fmt.Errorf("--types names the column %q twice", t.fields[i])
		}
		t.types[i].named = named
	}
	variants := map[Type]string{Number: t.Types.DecimalMark, Date: t.Types.DateOrder}
	for i := range t.types {
		c := &t.types[i]
		for _, n := range notations {
			if n.of == Date && t.Types.Century != 0 {
				n = n.withCentury(t.Types.Century)
			} else if n.variant == "ymd" && t.Types.DateOrder == "" {
				continue
			}
			isInferable := c.named == "" && (n.of != Number || !t.isInKey(i)) // digits in a key are an id
			if (n.of == c.named || isInferable) && cmp.Or(variants[n.of], n.variant) == n.variant {
				c.candidates = append(c.candidates, n)
			}
		}
	}
	return nil
}

// unknownColumnError reports a name in --types that no column has.
func (t *table) unknownColumnError(name string) error {
	remedy := "correct the name, or import this file separately"
	if t.isHeaderAssumed() {
		remedy += fmt.Sprintf("; if line %d is a title, give the line of the header with --header-line", t.header.line)
	}
	return fmt.Errorf("--types names the column %q, but the columns are %s; %s", name, quoteExcerpt(strings.Join(t.fields, ",")), remedy)
}

// isTyped reports whether column i is converted.
func (t *table) isTyped(i int) bool {
	return t.types != nil && (t.Types.Infer || t.types[i].named != "") && t.types[i].result() != Text
}

var typeExamples = map[Type]string{
	Number:  "one decimal mark and at most one currency or unit per column, and no mark such as DR, CR or k, as in 1,234.50 EUR",
	Date:    "one order per column, as in 2026-04-30 or 30/04/2026; a two-digit year needs separators, and --century 2000 or similar",
	Boolean: "true, false, yes, no, 1 or 0",
}

// observeTypes narrows the types by a row. It fails if a cell lacks the type named for its column.
func (t *table) observeTypes(r row) error {
	for i := range t.types {
		c := &t.types[i]
		text, currencyName := c.readCell(r.cell(i))
		if t.Format == XLSX && c.named == "" && r.value(i).Text == "" && !isMissing(text) { // the workbook declares it no number
			c.candidates = slices.DeleteFunc(c.candidates, func(n notation) bool { return n.of == Number })
			c.hasValues = true
		}
		c.observe(text, currencyName, r.value(i), r.line)
		if len(c.candidates) == 0 && t.isTyped(i) {
			return fmt.Errorf("line %d: %s in the column %q is not a %s: expected %s; correct the cell or --types, or use --skip-lines %s",
				r.line, quoteExcerpt(r.cell(i)), t.fields[i], c.named, typeExamples[c.named], r.lines())
		}
	}
	return nil
}

var monthName = lazy.Regexp(`^\d+-\pL+-`)

// checkAmbiguity fails if column i has two readings. The exception is a column that is named a date and has
// cells such as 01.02.2026 or 01-Feb-26, which start with the day by convention. It reports that assumption.
func (t *table) checkAmbiguity(i int) error {
	c := &t.types[i]
	at := slices.IndexFunc(c.ambiguities, func(x ambiguity) bool { return x.isBetween(c.candidates...) })
	if at < 0 || !t.isTyped(i) {
		return nil
	}
	x := c.ambiguities[at]
	flag := map[Type]string{Number: "--decimal-mark", Date: "--date-order"}[x.a.of]
	err := fmt.Errorf("line %d: %s in the column %q is ambiguous; %s '%s' reads it as %s, and %[4]s '%[7]s' as %s",
		x.line, quoteExcerpt(x.text), t.fields[i], flag, x.a.variant, x.a.parse(x.text), x.b.variant, x.b.parse(x.text))
	startsWithDay := strings.Count(x.text, ".") > 1 || monthName().MatchString(x.text)
	if c.named != Date || !startsWithDay {
		return err
	}
	if t.Note != nil { // notef would report only one column
		t.Note(fmt.Sprintf("%v; assuming %s '%s'", err, flag, c.candidates[0].variant))
	}
	return nil
}

// finishTypes fails if a converted column has two readings. Otherwise it reports the inferred types,
// or the numbers and dates that remain text.
func (t *table) finishTypes() error {
	var inferred []string
	var untyped, undated, units tally
	for i, c := range t.types {
		if t.isTyped(i) && c.currency != "" {
			units.add(fmt.Sprintf("%s in %q", c.currency, t.fields[i]))
		}
		if err := cmp.Or(t.checkAmbiguity(i), t.checkList(i)); err != nil {
			return err
		}
		if t.Types.Infer && t.Types.Century == 0 && c.named == "" && c.hasValues && !c.hasOtherCells && c.result() == Text {
			undated.add(quoteExcerpt(t.fields[i]))
		}
		switch {
		case c.named != "" || !c.hasValues:
		case t.Types.Infer:
			inferred = append(inferred, t.fields[i]+":"+string(c.result()))
		case c.result() == Number:
			untyped.add(quoteExcerpt(t.fields[i]))
		}
	}
	if inferred != nil {
		t.notef("inferred the types %s; --types overrides them", strings.Join(inferred, ","))
	}
	if undated.count > 0 {
		t.notef("the dates in %s have two-digit years, and are stored as text; --century 2000 or similar stores them as dates", undated)
	}
	if units.count > 0 {
		t.notef("numbers are stored without their currency or unit: %s; --types NAME:text keeps it", units)
	}
	if untyped.count > 0 {
		plain := ""
		if t.Format == XLSX && t.Workbook.Numbers == "" {
			plain = ", and --numbers stored as unformatted text"
		}
		t.notef("the numbers in %s are stored as text; --infer-types or --types NAME:number stores them as numbers%s", untyped, plain)
	}
	return nil
}

// appendTyped appends the JSON value of a cell in a converted column.
func (t *table) appendTyped(b []byte, r row, i int) (_ []byte, err error) {
	text, _ := t.types[i].readCell(r.cell(i))
	n := t.types[i].candidates[0]
	value := n.parseCell(text, r.value(i))
	switch {
	case value == "" && isMissing(text):
		return append(b, "null"...), nil
	case value == "":
		return nil, fmt.Errorf("%s is not a %s; the file changed during the import", quoteExcerpt(text), n.of)
	case n.of != Date:
		return append(b, value...), nil
	case len(value) == len(time.DateOnly) || strings.ContainsAny(value[len(time.DateOnly):], "Z+-"):
	case t.Types.Zone == nil:
		t.notef("times such as %s have no zone, which a time index requires; --time-zone adds one", value)
	default:
		value, err = addZone(value, t.Types.Zone)
	}
	return appendString(b, value), err
}
