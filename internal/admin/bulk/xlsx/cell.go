package xlsx

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// cell is the content of a c element.
type cell struct {
	kind, style string
	value       string
	hasValue    bool
	isFormula   bool
	formula     string
	sharedID    string // of a formula that several cells share
}

func (s *Sheet) readCell(a attributes) cell {
	c := cell{kind: a.get("t"), style: a.get("s")}
	for name, child := range s.p.children() {
		switch {
		case name == "f":
			c.isFormula, c.sharedID = true, child.get("si")
			c.formula = s.p.readText()
		case name == "is":
			c.kind, c.value, c.hasValue = "inlineStr", s.p.readString(), true
		case name == "v" && !c.hasValue:
			c.value, c.hasValue = unescape(s.p.readText()), true
		}
	}
	if c.kind != "str" && c.kind != "inlineStr" {
		c.value = strings.TrimSpace(c.value)
		c.hasValue = c.value != ""
	}
	return c
}

// textOf returns the text of the current cell, and sets s.value. An error completes the sentence
// "the cell …".
func (s *Sheet) textOf(c cell) (string, error) {
	s.value = (Value{})
	if c.isFormula {
		if err := s.trackFormula(c); err != nil {
			return "", err
		}
	}
	if c.value == "" {
		return "", nil
	}
	switch c.kind {
	case "s":
		text, err := s.w.strings.lookup(c.value)
		return s.renderText(text, c.style), err
	case "str", "inlineStr":
		return s.renderText(c.value, c.style), nil
	case "e":
		s.w.o.Notef("errors, such as %.20s in cell %s, are imported as text", c.value, s.cellName())
		return c.value, nil
	case "b":
		if isTrue, err := strconv.ParseBool(c.value); err == nil {
			return strings.ToUpper(strconv.FormatBool(isTrue)), nil
		}
	case "d":
		if f, err := s.w.formatOf(c.style); err != nil || !f.sections[0].isDate {
			return c.value, err
		}
		if serial, ok := s.w.calendar.parseISO(c.value); ok {
			return s.renderNumber(serial, c)
		}
	case "", "n":
		if v, err := strconv.ParseFloat(c.value, 64); err == nil && !math.IsNaN(v) && !math.IsInf(v, 0) {
			return s.renderNumber(v, c)
		}
	}
	return "", fmt.Errorf("has the invalid value %.40q; the workbook is corrupt", c.value)
}

// renderText applies the text section of a style's format, if there is one.
func (s *Sheet) renderText(text, style string) string {
	f, err := s.w.formatOf(style)
	if err != nil || f.text == nil || text == "" || s.w.o.Numbers == Stored {
		return text // a format that is unusable for numbers does not affect text
	}
	displayed := f.text.renderText(text)
	if displayed != text {
		s.value.setUnpadded(displayed, f.text.renderUnpaddedText(text))
	}
	return displayed
}

func (s *Sheet) renderNumber(v float64, c cell) (string, error) {
	f, err := s.w.formatOf(c.style)
	if err != nil {
		return "", err
	}
	section, shown := f.selectSection(v)
	if s.w.o.Numbers == Stored && !section.isDate {
		s.value = Value{Kind: Number, Text: storedText(v, c.value)}
		return s.value.Text, nil
	}
	text, isExact, err := s.renderSection(f, section, v, shown)
	if err == nil && f.isRegional && s.w.o.DateFormat == "" {
		s.w.o.Notef("dates that each computer displays in its own regional format, as in cell %s, are imported like %s; "+
			"--date-format chooses another, such as m/d/yyyy", s.cellName(), text)
	}
	if section.isDate {
		s.value = section.dateValue(v, s.w.calendar)
	} else {
		s.value = numberValue(v, c.value)
		s.value.Unit = f.unitOf(section)
	}
	if s.value.Kind == Date && v < 0 && c.kind != "d" && s.w.calendar.hasLeapDay() {
		s.w.o.Notef("programs differ by a day on dates before 1900; check that cell %s means %s, or save such dates as text", s.cellName(), s.value.Text)
	}
	switch {
	case err != nil:
		return text, err
	case s.w.o.Numbers == Displayed:
	case isMisleading(f, section, v, text): // it is not even usable in a key
		s.w.o.Notef("cell %s holds %s but displays %q; such cells are imported as stored, unless you use --numbers displayed",
			s.cellName(), s.value.Text, text)
		return s.value.Text, nil
	default:
		s.value.IsHidden = !isExact
	}
	s.value.setUnpadded(text, section.unpadNumber(text, shown, s.w.calendar))
	return text, nil
}

// renderSection renders the number v, given the number shown that selectSection returned for it,
// and reports whether the text shows all of it.
func (s *Sheet) renderSection(f *format, section *section, v, shown float64) (text string, isExact bool, err error) {
	switch {
	case section.needsLibrary:
		text, err = s.library.render(f, section, v, s.w.calendar)
		isExact = isExactFraction(v, text)
	case section.isDate:
		text, err = section.renderDate(shown, s.w.calendar)
	default:
		text, isExact = section.renderNumber(shown)
		isExact = isExact && (section.shift >= 0 || v == 0 || scalePattern().MatchString(text))
	}
	if section.isDate {
		isExact = section.showsAllOf(shown, s.w.calendar)
	}
	return text, isExact, err
}

// isMisleading reports whether text, the display of v, hides the number or its sign, or abbreviates
// what is probably a long identifier.
func isMisleading(f *format, s *section, v float64, text string) bool {
	switch {
	case strings.TrimSpace(text) == "":
		return v != 0
	case s.isDate || s.needsLibrary:
		return false
	case math.Abs(v) >= maxExactInteger && !s.has(exponent):
		return len(newDecimal(v).digits) > 12
	case v < 0 && s != f.sections[0] && strings.ContainsAny(text, "123456789"): // it may differ only in color
		positive, _ := f.sections[0].renderNumber(-v)
		return strings.TrimSpace(positive) == strings.TrimSpace(text)
	}
	return false
}

// storedText returns v, which the workbook spells as raw, without an exponent. An integer keeps even
// the digits that v cannot represent.
func storedText(v float64, raw string) string {
	if strings.Trim(raw, "-0123456789") == "" {
		return raw
	}
	return strconv.FormatFloat(v, 'f', -1, 64)
}
