package datafile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// A quoteError is a quoted cell that is malformed. explainQuotes adds the remedy.
type quoteError struct{ problem string }

func (e *quoteError) Error() string { return e.problem }

func (s *rowScanner) quoteErrorf(format string) error {
	return &quoteError{fmt.Sprintf(format, len(s.ends)+1)}
}

// scanLine returns a scanner of some text, which has the separator of s and none of its options for quotes.
func (s *rowScanner) scanLine(line []byte) *rowScanner {
	in := bufio.NewReaderSize(bytes.NewReader(line), min(len(line), 4<<10))
	return &rowScanner{lineReader: lineReader{in: in}, separator: s.separator, spaced: s.spaced}
}

// needsLooseQuotes reports whether the next row is to be read with loose quotes. A well-formed line is not,
// because a doubled quote before a separator would end its cell too early.
func (s *rowScanner) needsLooseQuotes() (bool, error) {
	if !s.loose {
		return false, nil
	}

	ahead, err := s.in.Peek(s.in.Buffered())
	if !bytes.ContainsAny(ahead, "\r\n") {
		ahead, err = s.in.Peek(s.in.Size())
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return false, err
	}

	end := bytes.IndexAny(ahead, "\r\n")
	switch {
	case end >= 0:
		ahead = ahead[:end]
	case err == nil:
		return true, nil // The line is longer than the buffer.
	}
	if !errors.As(s.scanLine(ahead).scanRow(), new(*quoteError)) {
		return false, nil
	}
	return s.chooseLooseQuotes()
}

// chooseLooseQuotes is needsLooseQuotes for a row whose first line is malformed by itself. That line may
// also start a well-formed row of several lines, which loose quotes would split at a doubled quote.
func (s *rowScanner) chooseLooseQuotes() (bool, error) {
	line := s.ended + 1
	if line < s.titlesEnd || s.keep.has(line) {
		return true, nil
	}

	strict, ahead, err := s.peekStrictRow()
	if err != nil || strict == nil {
		return true, err
	}
	if s.multiline {
		return false, nil
	}

	loose := s.scanLine(ahead)
	err = loose.scanCells(true)
	isMalformed := err != nil && !errors.Is(err, io.EOF)
	if isMalformed || (bytes.Equal(loose.text, strict.text) && slices.Equal(loose.ends, strict.ends)) {
		return false, nil
	}
	return false, fmt.Errorf("--loose-quotes would split a well-formed cell of several lines at a doubled quote; "+
		"--multiline reads it as one cell, and --keep-lines %d ends it at that quote", line)
}

// peekStrictRow scans the next row without loose quotes, and consumes nothing. It returns the scanner that
// has the row, and the text from the row on. The scanner is nil if the row is malformed or exceeds the buffer.
func (s *rowScanner) peekStrictRow() (strict *rowScanner, ahead []byte, _ error) {
	// Filling the buffer moves all of its text, so that is done only for a row that reaches its end.
	for _, size := range []int{s.in.Buffered(), s.in.Size()} {
		ahead, err := s.in.Peek(size)
		isLast := errors.Is(err, io.EOF)
		if err != nil && !isLast {
			return nil, nil, err
		}

		strict := s.scanLine(ahead)
		err = strict.scanCells(false)
		if err == nil || (isLast && errors.Is(err, io.EOF)) {
			return strict, ahead, nil
		}
		if _, err := strict.in.Peek(1); err == nil {
			break // The row is malformed whatever follows.
		}
	}
	return nil, nil, nil
}

// scanQuoted appends a cell to text, after its opening quote has been read. It returns what ends the
// cell: a separator, a line break or io.EOF.
func (s *rowScanner) scanQuoted(isLoose bool) (end byte, err error) {
	start := len(s.text)
	hasStrays := false // some quote inside the cell is not doubled

	c, err := s.readRowByte()
	for len(s.text) <= MaxRecordBytes {
		if errors.Is(err, io.EOF) {
			return 0, s.quoteErrorf("the quote that opens cell %d is never closed")
		}
		if err != nil {
			return 0, err
		}
		if c != '"' {
			s.text = appendToRecord(s.text, c)
			c, err = s.readRowByte()
			continue
		}

		// What follows a run of quotes and any blanks decides whether its last quote closes the cell.
		runStart := len(s.text)
		c, err = s.appendWhile(c, func(c byte) bool { return c == '"' })
		runEnd := len(s.text)
		if err == nil {
			c, err = s.appendWhile(c, s.isPadding)
		}
		isAtEnd := err != nil || c == s.separator || c == '\n' || c == '\r'
		isOdd := (runEnd-runStart)%2 == 1

		switch {
		case isAtEnd && (isOdd || isLoose):
			s.text = s.text[:runEnd-1]
			if hasStrays || !isOdd { // A writer that doubles no quote ends the text 12" with two.
				return c, s.checkStrays(start, err)
			}
			s.undoubleQuotes(start)
			return c, err
		case isOdd && !isLoose:
			return 0, s.quoteErrorf("cell %d continues after its closing quote")
		case isOdd:
			hasStrays = true
		}
	}
	return 0, errLongRow
}

// isPadding reports whether c is a blank, which some banks write after a closing quote.
func (s *rowScanner) isPadding(c byte) bool { return (c == ' ' || c == '\t') && c != s.separator }

// appendWhile appends c and the following bytes to text while they match, and returns the first other one.
func (s *rowScanner) appendWhile(c byte, matches func(byte) bool) (_ byte, err error) {
	for err == nil && matches(c) {
		if len(s.text) > MaxRecordBytes {
			return 0, errLongRow
		}
		s.text = appendToRecord(s.text, c)
		c, err = s.readRowByte()
	}
	return c, err
}

// undoubleQuotes replaces each pair of quotes in the cell at start with one.
func (s *rowScanner) undoubleQuotes(start int) {
	if bytes.IndexByte(s.text[start:], '"') < 0 {
		return
	}

	end := start
	for i := start; i < len(s.text); i++ {
		s.text[end] = s.text[i]
		end++
		if s.text[i] == '"' {
			i++
		}
	}
	s.text = s.text[:end]
}

// checkStrays returns end, unless the cell at start has line breaks beside its stray quotes. An unclosed
// quote would otherwise swallow the next row, whose opening quote would pass for a stray one.
func (s *rowScanner) checkStrays(start int, end error) error {
	if s.multiline || !bytes.ContainsAny(s.text[start:], "\r\n") {
		return end
	}
	return fmt.Errorf("cell %d has line breaks and quotes that are not doubled, so it may have swallowed a row; "+
		"close its quote, or use --multiline if it is one cell", len(s.ends)+1)
}

// explainQuotes adds the remedy to a quoteError of the last row. It names only the flags with which that
// row has a width that fits. The scanner cannot continue afterwards.
func (s *rowScanner) explainQuotes(err error, fits func(row) bool) error {
	if !errors.As(err, new(*quoteError)) {
		return err
	}
	for !s.hasFirstLine && len(s.firstLine) <= headBytes {
		_, _ = s.readRowByte() // An error ends the line.
	}

	reread := func(loose, noQuotes bool) (row, bool) {
		other := s.scanLine(s.firstLine)
		other.loose, other.noQuotes = loose, noQuotes
		r, err := other.next()
		return r, s.hasFirstLine && err == nil && fits(r)
	}

	var remedies []string
	if _, isRead := reread(true, false); isRead {
		remedies = append(remedies, "--loose-quotes reads the quotes inside a quoted cell as text")
	}
	// Without quotes, a properly quoted cell such as "3.50" would keep its quotes, and be no number.
	if r, isRead := reread(false, true); isRead && !slices.ContainsFunc(r.cells, hasQuotedPart) {
		remedies = append(remedies, "--no-quotes reads all quotes as text")
	}

	if remedies == nil {
		return fmt.Errorf("%w; close each quoted cell, and double the quotes inside it", err)
	}
	return fmt.Errorf("%w; %s", err, strings.Join(remedies, ", and "))
}

// hasQuotedPart reports whether a cell is properly quoted, or has such a part between other separators.
// The separator is still a guess when a header is malformed.
func hasQuotedPart(cell string) bool {
	isSeparator := func(c rune) bool { return strings.ContainsRune(separators, c) }
	return isProperlyQuoted(cell) || slices.ContainsFunc(strings.FieldsFunc(cell, isSeparator), isProperlyQuoted)
}

func isProperlyQuoted(cell string) bool {
	cell = strings.TrimSpace(cell)
	return strings.HasPrefix(cell, `"`) && strings.HasSuffix(cell, `"`) && strings.Count(cell, `"`) == 2
}
