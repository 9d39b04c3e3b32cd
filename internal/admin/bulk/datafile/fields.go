package datafile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// indexField is the field for an unnamed first column, where pandas and R put the row labels.
const indexField = "column_1"

// nameFields returns a distinct field name for each column.
func (r *reader) nameFields(names []string) []string {
	fields, taken, uses := slices.Clone(names), make(map[string]bool), make(map[string]int)
	for _, name := range names {
		taken[name] = true
	}
	for i, name := range names {
		if name != "" && uses[name] == 0 {
			uses[name] = 1
			continue
		}
		base := cmp.Or(name, fmt.Sprint("column_", i+1))
		for fields[i] = base; taken[fields[i]]; {
			uses[name]++
			fields[i] = fmt.Sprint(base, "_", uses[name])
		}
		taken[fields[i]] = true
		if name != "" {
			r.notef("repeated column names get a number: column %d is imported as %s", i+1, quoteExcerpt(fields[i]))
		}
	}
	return fields
}

// isInKey reports whether the key template uses column i.
func (t *table) isInKey(i int) bool {
	return t.Key != nil && slices.ContainsFunc(t.Key.names, func(name string) bool { return sameName(t.fields[i], name) })
}

// isEntryIdentifier reports whether the rows are entries, and column i holds their keys or subjects.
func (t *table) isEntryIdentifier(i int) bool {
	return t.Key == nil && (strings.EqualFold(t.fields[i], "key") || strings.EqualFold(t.fields[i], "subject"))
}

// admitUnnamed accepts a row's cells in unnamed columns. It fails if --columns left the name out, or
// if the header may be a title.
func (t *table) admitUnnamed(r row) error {
	for i, name := range t.names {
		if name != "" || isBlank(r.cell(i)) {
			continue
		}
		isMostlyUnnamed := 2*t.header.named <= len(t.names)
		if t.isHeaderAssumed() && i > 0 && isMostlyUnnamed {
			return t.titleError(r, i)
		}
		if t.Columns != nil || t.Key == nil {
			return fmt.Errorf("line %d: column %d holds %s but has no name; name it, or use --header-line with --columns",
				r.line, i+1, quoteExcerpt(r.cell(i)))
		}
		t.margin = min(t.margin, i)
		t.notef("unnamed columns are named by position: column %d is imported as %q", i+1, t.fields[i])
	}
	return nil
}

// titleError reports an assumed header that has no name for a column in which r has a value.
func (t *table) titleError(r row, column int) error {
	return fmt.Errorf("line %d looks like a title, not a header: %s has no name for column %d, which holds %s in line %d; "+
		"%s; if line %[1]d is the header, name that column, or use --header-line %[1]d",
		t.header.line, t.quoteRow(t.header.row), column+1, quoteExcerpt(r.cell(column)), r.line, titleAdvice(r))
}

// emitRow emits a row as a JSON object. Its key and subject come from the cells as they are
// displayed, so that an import with other types updates the same keys.
func (t *table) emitRow(r row) error {
	err := t.admitUnnamed(r)
	if err != nil {
		return err
	}
	if t.isSurvey || (!t.Types.IsSet() && t.rows < sampleRows) {
		// a sample suffices for a note
		if err := t.observeTypes(r); err != nil {
			return err
		}
	}
	if t.isSurvey {
		return nil
	}
	t.displayed, t.object = append(t.displayed[:0], '{'), append(t.object[:0], '{')
	isConverted := t.Types.IsSet() || r.values != nil
	for i, field := range t.fields {
		if t.names[i] == "" && isBlank(r.cell(i)) {
			continue
		}
		t.displayed = appendField(t.displayed, field, r.cell(i))
		if !isConverted {
			continue
		}
		if t.object, err = t.appendCell(appendName(t.object, field), r, i); err != nil {
			return fmt.Errorf("line %d: %w", r.line, err)
		}
	}
	t.displayed, t.object = append(t.displayed, '}'), append(t.object, '}')
	if !isConverted {
		return t.emitObject(t.displayed, t.displayed, r.line)
	}
	return t.emitObject(t.object, t.displayed, r.line)
}

// appendCell appends the JSON value of a row's cell in column i.
func (t *table) appendCell(b []byte, r row, i int) ([]byte, error) {
	text, stored := r.cell(i), r.value(i)
	if stored.IsHidden && (t.isInKey(i) || (t.Key == nil && !strings.EqualFold(t.fields[i], "value"))) {
		t.notef("line %d: keys use cells as they are displayed, such as %q for %s", r.line, text, stored.Text)
		stored.IsHidden = t.Key != nil
	}
	if t.isTyped(i) {
		return t.appendTyped(b, r, i)
	}
	if stored.IsPadded && !t.isEntryIdentifier(i) {
		text = stored.Unpadded
	}
	if stored.IsHidden {
		full := strings.TrimSpace(stored.Text + " " + stored.Unit)
		t.notef("line %d: values that a format shows only in part are imported in full, such as %s for %q in the column %q; "+
			"--numbers displayed imports the displayed text", r.line, full, text, t.fields[i])
		text = full
	}
	return appendString(b, text), nil
}
