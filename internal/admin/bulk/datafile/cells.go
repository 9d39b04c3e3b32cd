package datafile

import (
	"bufio"
	"errors"
	"fmt"
	"io"
)

// maxColumns is the column limit of common spreadsheets.
const maxColumns = 16384

// lineReader reads bytes and counts lines, which end in LF, CRLF or CR.
type lineReader struct {
	in    *bufio.Reader
	ended int // number of complete lines
	last  byte
}

func (l *lineReader) readByte() (byte, error) {
	c, err := l.in.ReadByte()
	if c == '\r' || (c == '\n' && l.last != '\r') {
		l.ended++
	}
	l.last = c
	return c, err
}

// appendToRecord appends a byte to the text of a record. A large record gets its maximum size in one
// step, because the garbage of gradual growth would take several times as much memory.
func appendToRecord(text []byte, c byte) []byte {
	if len(text) == cap(text) && len(text) >= 8<<20 {
		text = append(make([]byte, 0, MaxRecordBytes+1), text...)
	}
	return append(text, c)
}

// rowScanner splits a table into cells according to RFC 4180. Unlike encoding/csv, it preserves
// CRLF within a cell, accepts CR as a line ending, and limits the size of a row. A quote inside an
// unquoted cell is literal text, and blanks after a closing quote are ignored.
type rowScanner struct {
	lineReader
	separator byte
	spaced    bool // one space after a separator is part of the separator
	noQuotes  bool
	loose     bool   // a quoted cell may have quotes that are not doubled
	multiline bool   // such a cell may also have line breaks
	titlesEnd int    // quotes above this line are literal, because those of a title may be unbalanced
	skip      Lines  // discarded unparsed, if a row would start there
	keep      Lines  // are read with loose quotes, even if they also start a well-formed row of several lines
	marked    bool   // a byte-order mark was removed since the last row
	text      []byte // the cells of the row, joined
	ends      []int  // end offset of each cell in text

	firstLine    []byte // as much of the row's first line as has been read, unless it exceeds headBytes
	hasFirstLine bool   // firstLine is complete
}

// next returns the next non-empty row, or io.EOF. The row's line is set even on error.
func (s *rowScanner) next() (row, error) {
	for {
		r := row{line: s.ended + 1}
		if s.skip.has(r.line) {
			if err := s.skipTo(r.line + 1); err != nil {
				return r, err
			}
			continue
		}
		err := s.scanRow()
		if err != nil && !errors.Is(err, io.EOF) {
			return r, fmt.Errorf("line %d: %w", r.line, err)
		}
		if text := string(s.text); isFilled(text) {
			r.cells = make([]string, len(s.ends))
			from := 0
			for i, end := range s.ends {
				r.cells[i], from = text[from:end], end
			}
			r.breaks = s.ended - r.line
			if err != nil { // the last line has no line break
				r.breaks++
			}
			r.marked, s.marked = s.marked, false
			return r, nil
		}
		if err != nil {
			return r, err
		}
	}
}

var errLongRow = fmt.Errorf("the row has more than %d MiB; is a quote not closed?", MaxRecordBytes>>20)

// scanRow reads a row into text and ends. The LF of a CRLF is read as a separate empty row.
func (s *rowScanner) scanRow() error {
	isLoose, err := s.needsLooseQuotes()
	if err != nil {
		return err
	}
	return s.scanCells(isLoose)
}

// scanCells is like scanRow, with or without loose quotes.
func (s *rowScanner) scanCells(isLoose bool) error {
	s.text, s.ends = s.text[:0], s.ends[:0]
	s.firstLine, s.hasFirstLine = s.firstLine[:0], false

	for isCellStart := true; len(s.text) <= MaxRecordBytes; {
		before := s.last
		c, err := s.readRowByte()

		opensQuote := err == nil && isCellStart && c == '"' && !s.noQuotes && s.ended+1 >= s.titlesEnd
		if opensQuote {
			c, err = s.scanQuoted(isLoose)
		}

		switch {
		case err != nil, c == '\n', c == '\r':
			s.ends = append(s.ends, len(s.text))
			return err
		case c == s.separator:
			s.ends, isCellStart = append(s.ends, len(s.text)), true
			if len(s.ends) == maxColumns {
				return fmt.Errorf("the row has more than %d cells", maxColumns)
			}
		case s.spaced && c == ' ' && before == s.separator:
		case c == byteOrderMark[2] && len(s.ends) == 0 && string(s.text) == byteOrderMark[:2]: // the start of a joined file
			s.text, isCellStart, s.marked = s.text[:0], true, true
		default:
			s.text, isCellStart = appendToRecord(s.text, c), false
		}
	}
	return errLongRow
}

// readRowByte is like readByte, and keeps the row's first line for the message of a quoteError.
func (s *rowScanner) readRowByte() (byte, error) {
	c, err := s.readByte()
	switch {
	case s.hasFirstLine || len(s.firstLine) > headBytes:
	case err != nil || c == '\n' || c == '\r':
		s.hasFirstLine = true
	default:
		s.firstLine = append(s.firstLine, c)
	}
	return c, err
}

// skipTo discards the lines before the given line, ignoring quotes.
func (s *rowScanner) skipTo(line int) error {
	for s.ended+1 < line {
		if _, err := s.readByte(); err != nil {
			return err
		}
	}
	return nil
}
