package datafile

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// table converts the rows below a header to records.
type table struct {
	*reader
	window  *rowWindow
	header  header
	names   []string // empty for an unnamed column
	fields  []string // for each column, its distinct name in a record
	margin  int      // unnamed columns to the left of the table
	profile profile
	before  row // the last row that became a record
	opener  row // the first record since the last skipped total or header

	width     int // the number of cells in a row
	widthLine int // the row that set width, if it differs from the header

	object, displayed []byte // buffers of emitRow

	order    []int // for each column, its position below a reordered header; nil if unchanged
	top      row   // the first row, if it is labeled as a total
	topLabel int   // the column of that label

	hasSubtotals bool             // a row of totals was skipped
	candidate    *headerCandidate // nil unless a row looks like the header below a title

	skippedHeaders             tally
	likeHeaders, likeSummaries tally   // imported rows
	footer                     *footer // nil unless the rows so far end with one
}

// readTable finds the header among rows and converts the rows below it to records.
func (r *reader) readTable(rows rowSource) (err error) {
	r.isTable = true
	t := &table{reader: r, window: r.newWindow(rows)}
	if t.header, err = r.findHeader(t.window); err != nil {
		return err
	}
	if t.names, err = r.columnNames(t.header.row); err != nil {
		return fmt.Errorf("line %d: %w", t.header.line, err)
	}
	t.fields, t.width = r.nameFields(t.names), len(t.names)
	if err := t.initTypes(); err != nil {
		return err
	}
	t.margin = max(slices.IndexFunc(t.names, isFilled), 0)
	t.profile.columns = make([]columnProfile, len(t.names))
	for {
		next, err := t.window.next()
		if errors.Is(err, io.EOF) {
			return t.finish()
		}
		if err != nil {
			return err
		}
		if err := t.readRow(next); err != nil {
			return err
		}
	}
}

// readRow emits a data row. If the row is a repeated header or a summary, such as a total, the
// options determine whether readRow emits it, skips it or fails. A row that only resembles one is
// emitted and reported.
func (t *table) readRow(next row) error {
	kept := t.KeepLines.has(next.line)
	order, repeats := t.header.matchRepeat(next)
	switch {
	case kept || !repeats:
	case t.RepeatedHeaders == Keep:
		kept = true
	case t.RepeatedHeaders == Drop || t.isAmbiguousRepeat(next, order):
		return t.skipRepeatedHeader(next, order)
	}
	width := len(next.cells)
	if t.order != nil && next.isBlankFrom(len(t.order)) {
		next = next.reorder(t.order)
	}
	t.profile.measure(next)
	found, kind := noEvidence, ""
	var resembling *tally
	if !kept {
		if t.header.isGluedTo(next) {
			return t.gluedError(next)
		}
		switch found, kind = t.classifySummary(next); {
		case found != noEvidence && t.Totals == Keep:
		case found == proof, found == likelihood && t.Totals == Drop:
			return t.skipSummary(next, kind)
		case found < likelihood && t.startsOtherTable(next):
			return t.otherHeaderError(next)
		case found != noEvidence && !repeats:
			resembling = &t.likeSummaries
		case repeats || t.resemblesHeader(next):
			resembling = &t.likeHeaders
		}
	}
	isPadded := t.Pad || next.sparse
	if t.profile.rows == 0 && !isPadded {
		t.adoptWidth(next, width)
	}
	if width > t.width || (width < t.width && !isPadded) || !next.isBlankFrom(len(t.names)) {
		return t.widthError(next, width)
	}
	t.trackFooter(next, found, kept)
	if resembling != nil {
		resembling.add(next.line)
	}
	t.profile.add(found != noEvidence)
	if !kept {
		t.trackTitle(next)
	}
	t.before = next
	if t.opener.cells == nil {
		t.opener = next
	}
	return t.explainFooter(t.emitRow(next))
}

// beginGroup starts the group of records that the next subtotal adds up.
func (t *table) beginGroup() {
	t.opener = row{}
	for i := range t.profile.columns {
		t.profile.columns[i].group = series{}
	}
}

// adoptWidth lets the first row decide whether the rows end with more or fewer separators than the
// header. All rows must agree, because a single longer row may have a separator within a cell.
func (t *table) adoptWidth(r row, width int) {
	if width != t.width && r.isBlankFrom(len(t.names)) && (row{cells: t.names}).isBlankFrom(width) {
		t.width, t.widthLine = width, r.line
		t.notef("line %d: the rows have %d cells and the header has %d; the empty ones at the end are ignored", r.line, width, len(t.names))
	}
}

func (t *table) finish() error {
	// A title or a footer comes first, because it also distorts the types.
	if err := cmp.Or(t.checkTitle(), t.checkFooter()); err != nil {
		return err
	}
	if t.skippedHeaders.count > 0 {
		t.notef("skipped repeated headers: line %s", t.skippedHeaders)
	}
	t.noteResemblances()
	if t.HeaderLine == 0 && t.header.named == 2 && t.header.isLabelAndValue() {
		t.notef("line %d is taken as the header, although it resembles a label and its value: %s; --header-line %[1]d confirms it",
			t.header.line, t.quoteRow(t.header.row))
	}
	return cmp.Or(t.checkTopTotal(), t.finishTypes())
}

func (t *table) widthError(r row, width int) error {
	advice := "put cells that hold the separator in quotes, or give --header-line if the header is another line"
	if t.widthLine > 0 && width == len(t.names) {
		return fmt.Errorf("line %d: the table has %d columns, like line %d, but this row has %d; correct the row, or use --skip-lines %[1]d",
			t.widthLine, width, r.line, t.width)
	}
	// A separator in a title can be mistaken for the table's. --pad would then split amounts at their decimal comma.
	mayFollowTitle := t.isHeaderAssumed() && t.profile.rows == 0 && r.hasOnlyNames()
	if mayFollowTitle && width < len(t.names) {
		advice = fmt.Sprintf("if line %d is a title, %s; otherwise --pad fills short rows with empty cells", t.header.line, titleAdvice(r))
	} else if width < len(t.names) {
		advice = fmt.Sprintf("--pad fills short rows with empty cells, and --last-line %d skips a footer", t.lastRecordLine())
	} else if r.sparse {
		advice = "name every column in the header, or give --header-line if the header is another line"
	} else if t.profile.rows == 0 && width == len(t.names)+1 && t.Columns == nil {
		advice += fmt.Sprintf("; if rows start with a label, as from R's write.table, name all columns with --header-line %d --columns", t.header.line)
	}
	return fmt.Errorf("line %d: the table has %d columns, but this row has %d: %s; %s; --skip-lines %s skips the row",
		r.line, len(t.names), width, t.quoteRow(r), advice, r.lines())
}

// quoteRow returns the start of a row, quoted for a terminal.
func (r *reader) quoteRow(of row) string {
	separator := ","
	if r.detected != 0 {
		separator = string(rune(r.detected))
	}
	return quoteExcerpt(strings.Join(of.cells, separator))
}
