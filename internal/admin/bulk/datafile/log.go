package datafile

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/lazy"
)

const logHint = "--lines imports a log with one record per line"

// clockPattern matches the time in a log line.
var clockPattern = lazy.Regexp(`\d\d:\d\d:\d\d`)

// isPlainLog reports whether a pipe needs neither decompression nor decoding. It waits only for the
// first read.
func (r *reader) isPlainLog(in *bufio.Reader) bool {
	_, _ = in.Peek(1) // the next read repeats the error
	head, _ := in.Peek(in.Buffered())
	return r.Encoding == "" && detectCompression(head) == "" && checkIsText(head) == nil && !hasUTF16Mark(head)
}

// flushingReader calls flush before each read, because the read may block indefinitely.
type flushingReader struct {
	in    io.Reader
	flush func() error
}

func (f flushingReader) Read(b []byte) (int, error) {
	if err := f.flush(); err != nil {
		return 0, err
	}
	return f.in.Read(b)
}

// followLog is like readLog, but has the records written as their lines arrive.
func (r *reader) followLog(in io.Reader) error {
	err := r.readLog(flushingReader{in, r.Flush})
	return errors.Join(err, r.Flush())
}

// skipHole moves the NULs at the start of in to w, and returns their number. They are the hole that a
// writer leaves if it keeps its offset after a rotation has truncated the log.
func skipHole(in *bufio.Reader, w io.Writer) (size int64, _ error) {
	for {
		head, err := in.Peek(max(in.Buffered(), 1)) // waits only if nothing has arrived
		if err != nil && !errors.Is(err, io.EOF) {
			return size, err
		}
		n := len(head) - len(bytes.TrimLeft(head, "\x00"))
		_, _ = w.Write(head[:n])
		_, _ = in.Discard(n)
		size += int64(n)
		if n < len(head) || err != nil {
			return size, nil
		}
	}
}

// readLog converts each line that is not blank to a record.
//
// The default key has a hash of the first line, the line number, and a hash of all lines so far. A
// log therefore keeps its keys when it grows or is renamed, and two logs share keys only as far as
// they are identical. This rule must never change, or a repeated import would duplicate its records.
// Leading NULs are hashed as part of the first line, but are not stored.
func (r *reader) readLog(in io.Reader) error {
	buffered, chain, line, isFinished := bufio.NewReader(in), sha256.New(), 1, false
	hole, err := skipHole(buffered, chain)
	if err != nil {
		return err
	} else if hole > 0 {
		r.notef("skipped the NULs at the start of the log (%d), which a rotation can leave", hole)
	}
	lines := bufio.NewScanner(buffered)
	lines.Buffer(make([]byte, 64<<10), client.MaxWriterValueBytes)
	lines.Split(func(data []byte, atEOF bool) (int, []byte, error) {
		n, text, err := bufio.ScanLines(data, atEOF)
		isFinished = n > 0 && data[n-1] == '\n'
		return n, text, err
	})
	var first []byte
	for ; lines.Scan() && lines.Err() == nil; line++ { // after an error, Scan returns an incomplete line
		text := bytes.TrimPrefix(lines.Bytes(), []byte(byteOrderMark))
		isBlank, isAfterHole := len(bytes.TrimSpace(text)) == 0, line == 1 && hole > 0
		switch {
		case line == 1 && hasAlternatingNULs(text): // a rotation also removes the byte-order mark
			return errAlternatingNULs
		case isBlank && !isAfterHole:
			continue
		case isBlank, isFinished, r.UnfinishedLine == Keep:
		case r.UnfinishedLine == Drop:
			r.notef("line %d has no line break yet, and is left for a later import", line)
			continue
		case !r.SkipLines.has(line):
			r.notef("line %d has no line break, and is read as it is; if the log is still growing, use --unfinished-line skip", line)
		}
		chain.Write(text)
		chain.Write([]byte{'\n'})
		if first == nil {
			first = chain.Sum(nil)
		}
		r.rows = line
		if isBlank || r.SkipLines.has(line) {
			continue // it is hashed, so that the other lines keep their keys
		}
		rec := Record{Key: fmt.Sprintf("%.6x/%012d-%.8x", first, line, chain.Sum(nil)), Value: text, ContentType: lineType(text), Line: line}
		if err := r.emitLine(rec); err != nil {
			return fmt.Errorf("line %d: %w", line, err)
		}
	}
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		return fmt.Errorf("line %d exceeds the import limit of %d MiB", line, client.MaxWriterValueBytes>>20)
	}
	return lines.Err()
}

// lineType returns the content type of a line that is not blank.
func lineType(text []byte) string {
	switch {
	case !utf8.Valid(text):
		return "application/octet-stream"
	case bytes.TrimSpace(text)[0] == '{' && json.Valid(text):
		return "application/json"
	}
	return "text/plain"
}

// emitLine applies the templates to the record of a line and passes it to r.each.
func (r *reader) emitLine(rec Record) (err error) {
	if r.Encoding != "" {
		err = r.checkText(rec.Value)
	}
	fields := rec.Value
	if rec.ContentType != "application/json" {
		fields = appendString(nil, string(rec.Value)) // it has no fields, but an error can quote it
	}
	if err != nil {
		return fmt.Errorf("%w; --skip-lines %d skips the line", err, rec.Line)
	}
	if r.Key != nil {
		rec.Key, err = r.expand(r.Key, "key", fields, rec.Line)
		if err != nil {
			return fmt.Errorf("%w; --skip-lines %d skips the line", err, rec.Line)
		}
	}
	if r.Subject != nil {
		rec.Subject, err = r.expand(r.Subject, "subject", fields, rec.Line)
		if err != nil {
			return fmt.Errorf("%w; --skip-lines %d skips the line", err, rec.Line)
		}
	}
	return r.each(rec)
}
