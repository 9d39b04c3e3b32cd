package bulk

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// maxColumns is the width of the widest spreadsheet.
const maxColumns = 16384

// lineReader reads bytes and counts lines, which end in LF, CRLF or CR.
type lineReader struct {
	in    *bufio.Reader
	ended int // lines that have ended
	last  byte
}

func (l *lineReader) readByte() (byte, error) {
	c, err := l.in.ReadByte()
	if c == '\r' || c == '\n' && l.last != '\r' {
		l.ended++
	}
	l.last = c
	return c, err
}

// row is a row of a table, with the line on which it begins.
type row struct {
	cells []string
	line  int
}

func blank(cell string) bool  { return strings.TrimSpace(cell) == "" }
func filled(cell string) bool { return !blank(cell) }

// rowScanner splits a table into cells, by RFC 4180. Unlike encoding/csv it keeps a CRLF within a cell, takes CR as the end of a line,
// and bounds a row. A quote within a cell that does not begin with one is text.
type rowScanner struct {
	lineReader
	separator byte
	spaced    bool // one space behind a separator belongs to it
	noQuotes  bool
	text      []byte // the cells of the row, joined
	ends      []int  // of the cells in text
}

// next returns the next row that is not empty, or io.EOF. With any other error the row has its line.
func (s *rowScanner) next() (row, error) {
	for {
		r := row{line: s.ended + 1}
		err := s.scan()
		if err != nil && !errors.Is(err, io.EOF) {
			return r, fmt.Errorf("line %d: %w", r.line, err)
		}
		if text := string(s.text); filled(text) {
			r.cells = make([]string, len(s.ends))
			from := 0
			for i, end := range s.ends {
				r.cells[i], from = text[from:end], end
			}
			return r, nil
		}
		if err != nil {
			return r, err
		}
	}
}

// scan reads a row into text and ends. The LF of a CRLF is an empty row of its own.
func (s *rowScanner) scan() error {
	const (
		beginning = iota
		bare
		quoted
		closed // behind a quote that ends the cell, unless another follows
	)
	s.text, s.ends = s.text[:0], s.ends[:0]
	for state := beginning; len(s.text) <= MaxRecordBytes; {
		before := s.last
		c, err := s.readByte()
		switch {
		case state == quoted && errors.Is(err, io.EOF):
			return fmt.Errorf("the quote that opens cell %d is never closed; if quotes are plain text here, give --no-quotes", len(s.ends)+1)
		case err != nil, state != quoted && (c == '\n' || c == '\r'):
			s.ends = append(s.ends, len(s.text))
			return err
		case state == quoted && c == '"':
			state = closed
		case state == quoted, state == closed && c == '"':
			s.text, state = append(s.text, c), quoted
		case c == s.separator:
			if s.ends, state = append(s.ends, len(s.text)), beginning; len(s.ends) == maxColumns {
				return fmt.Errorf("the row has more than %d cells", maxColumns)
			}
		case state == closed:
			return fmt.Errorf("cell %d goes on behind its closing quote; double the quotes within a cell, or give --no-quotes", len(s.ends)+1)
		case state == beginning && c == '"' && !s.noQuotes:
			state = quoted
		case s.spaced && c == ' ' && before == s.separator:
		default:
			s.text, state = append(s.text, c), bare
		}
	}
	return fmt.Errorf("the row has more than %d MiB; is a quote not closed?", MaxRecordBytes>>20)
}

// skipTo drops the lines above one, whatever quotes they have.
func (s *rowScanner) skipTo(line int) error {
	for s.ended+1 < line {
		if _, err := s.readByte(); err != nil {
			return err
		}
	}
	return nil
}

// has says whether a row has all of the names, in any letter case.
func (r row) has(names []string) bool {
	for _, name := range names {
		if !slices.ContainsFunc(r.cells, func(cell string) bool { return sameName(cell, name) }) {
			return false
		}
	}
	return true
}
