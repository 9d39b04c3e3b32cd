package datafile

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/lazy"
)

// sampleRows is how many rows are searched for the header.
const sampleRows = 100

// numericName matches numeric text that is common in column names, such as 2026 and 2fa.
var numericName = lazy.Regexp(`^((19|20)\d\d|\d\pL+)$`)

// numberedName matches column names such as R1 and top10, whose letters may also be a currency.
var numberedName = lazy.Regexp(`^\pL+\d+$`)

// header is the row that names a table's columns. If the file has none, it holds the names from
// Columns and its line is 0.
type header struct {
	row
	titles []row    // the first rows above it
	wanted []string // the columns of the key, by which it was found
	anchor string   // the name of the first of them, or else the first name
	named  int      // how many columns have a name
}

// isLabelAndValue reports whether the header looks like a line of a preamble, such as
// "Date;2026-04-01".
func (h *header) isLabelAndValue() bool {
	isValue := func(name string) bool { return kindOf(name) == figureCell && !numericName().MatchString(name) }
	return h.line > 0 && slices.ContainsFunc(h.cells, isValue)
}

// cleanName removes spaces around a column name, and the byte-order mark that the paste command
// leaves in it.
func cleanName(cell string) string { return strings.TrimSpace(strings.TrimPrefix(cell, byteOrderMark)) }

// wantedColumns returns the names by which the header is recognized.
func (r *reader) wantedColumns() []string {
	if r.Key == nil || r.Columns != nil {
		return nil
	}
	return r.Key.requiredFields()
}

// findHeader consumes the rows up to the header, if the table has one.
func (r *reader) findHeader(rows rowSource) (h header, err error) {
	h = header{row: row{cells: r.Columns}, wanted: r.wantedColumns()}
	if r.Columns == nil || r.HeaderLine > 0 {
		if h.row, h.titles, err = r.skipTitles(rows, h.wanted); err != nil {
			return h, err
		}
	}
	for _, cell := range h.cells {
		name := cleanName(cell)
		if name == "" {
			continue
		}
		h.named++
		if h.anchor == "" || (h.wanted != nil && sameName(name, h.wanted[0])) {
			h.anchor = name
		}
	}
	if h.named == 0 {
		return h, errors.New("no column has a name; check --columns")
	}
	if r.HeaderLine == 0 && h.titles != nil {
		r.notef("line %d is the header; skipped the lines above it: %s", h.line, r.quoteRow(h.titles[0]))
		err = r.checkTitles(h)
	}
	return h, err
}

// skipTitles returns the row at HeaderLine, or else the first row with the wanted columns. It also
// returns the first few of the rows above that row.
func (r *reader) skipTitles(rows rowSource, wanted []string) (found row, titles []row, err error) {
	for size := 0; (len(titles) < sampleRows && size < 2*headBytes) || r.HeaderLine > 0; {
		next, err := rows.next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil || (next.line >= r.HeaderLine && next.hasNames(wanted)) {
			return next, titles, err
		}
		if r.HeaderLine > 0 && next.line >= r.HeaderLine {
			titles = []row{next}
			break
		}
		size += len(next.cells) + len(strings.Join(next.cells, ""))
		if r.HeaderLine == 0 || (size < headBytes && len(titles) < sampleRows) {
			titles = append(titles, next)
		}
	}
	if titles == nil || titles[0].line < r.HeaderLine {
		return row{}, nil, fmt.Errorf("no header found at or after line %d", max(r.HeaderLine, 1))
	}
	return row{}, nil, fmt.Errorf("no header has the columns of --key, %q; line %d is %s. Use --columns for a table without a header",
		wanted, titles[0].line, r.quoteRow(titles[0]))
}

// checkTitles fails if the rows above the header look like another part of the same table, whose
// own header lacks the key's columns.
func (r *reader) checkTitles(h header) error {
	isName := func(cell string) bool { return h.hasNames([]string{cleanName(cell)}) }
	hasDigits := func(cell string) bool { return kindOf(cell) >= figureCell }
	for i, title := range h.titles[:len(h.titles)-1] {
		below := h.titles[i+1]
		if len(title.cells) == len(h.cells) && !slices.ContainsFunc(title.cells, isBlank) && !slices.ContainsFunc(title.cells, hasDigits) &&
			slices.ContainsFunc(title.cells[1:], isName) && len(below.cells) == len(h.cells) && !below.isLone() {
			return fmt.Errorf("line %d looks like the header of another table: %s; --header-line %d imports the table "+
				"that has the columns of --key, --header-line %[1]d with --columns imports both", title.line, r.quoteRow(title), h.line)
		}
	}
	return nil
}

// isHeaderAssumed reports whether the first row is the header only because no option identifies one.
func (r *reader) isHeaderAssumed() bool {
	return r.Columns == nil && r.HeaderLine == 0 && r.Key != nil && r.Key.requiredFields() == nil
}

// resemblesData reports whether a column name is a number or an amount, such as -$49.25 or 3,10 EUR.
// Taking such a row as the header would lose the first record.
func resemblesData(name string) bool {
	if numberedName().MatchString(name) {
		return false
	}

	_, amount := cutCurrencyName(name)
	return isNumber(name) || parsePointNumber(amount) != "" || parseCommaNumber(amount) != ""
}

// columnNames returns the column names, which may be empty or repeated.
func (r *reader) columnNames(header row) ([]string, error) {
	names := slices.Clone(header.cells)
	if r.Columns != nil {
		names = slices.Clone(r.Columns)
	}
	unconfirmed := r.isHeaderAssumed()
	isLogLine := len(names) == 1 && r.extension == ".log" && strings.Contains(names[0], " ")
	if unconfirmed && r.Format == "" && (isLogLine || clockPattern().MatchString(names[0])) {
		return nil, fmt.Errorf("%s looks like a log line, not a header; %s, and --header-line %d confirms the header",
			r.quoteRow(header), logHint, header.line)
	}
	seen := make(map[string]int)
	for i, typed := range names {
		name := cleanName(typed)
		names[i] = name
		if name != typed {
			r.notef("removed the spaces around column names such as %s", quoteExcerpt(typed))
		}
		if err := r.checkText([]byte(name)); err != nil {
			return nil, err
		}
		if unconfirmed && resemblesData(name) {
			return nil, fmt.Errorf("%s looks like data, not a column name; use --columns if there is no header, otherwise --header-line", quoteExcerpt(name))
		}
		if other := seen[name]; other > 0 && name != "" && (r.Columns != nil || r.Key == nil) {
			return nil, fmt.Errorf("columns %d and %d are both named %s; rename one, or use --header-line %d with --columns",
				other, i+1, quoteExcerpt(name), header.line)
		}
		seen[name] = i + 1
	}
	if r.Key == nil && !(row{cells: names}).hasNames([]string{"key"}) && !slices.Contains(names, "key_b64") {
		return nil, fmt.Errorf("%s has no column \"key\"; %s", quoteExcerpt(strings.Join(names, ",")), keyHint)
	}
	if unconfirmed {
		r.notef("line %d is taken as the header: %s", header.line, quoteExcerpt(strings.Join(names, ",")))
	}
	return names, nil
}
