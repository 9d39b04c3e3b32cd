package audit

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/text/encoding/unicode"
)

const (
	maxAnswerBytes = 8 << 20 // of a line
	maxLogMarks    = 10_000
	markBytes      = 256 // enough for the nonce at the start of a line, or the signature at its end
)

// An answerLog is a file of kept answers, up to its size when it was opened.
type answerLog struct {
	*os.File
	size int64
}

type answerLogs []answerLog

// A logMark is the end of the checked part of a log. It is stored under the hash of the log's first
// bytes, so it follows a renamed file, and does not apply to a replaced one.
type logMark struct {
	Offset int64  `json:"offset"`
	Hash   string `json:"hash"` // of the preceding bytes
}

// openAnswerLogs opens the files, and those in the directories. The caller must close them even after an error.
func openAnswerLogs(paths []string) (logs answerLogs, missing []string, _ error) {
	for paths = slices.Clone(paths); len(paths) > 0; paths = paths[1:] {
		info, err := os.Stat(paths[0])
		switch {
		case err != nil:
		case info.IsDir():
			var files []os.DirEntry
			files, err = os.ReadDir(paths[0])
			for _, f := range files {
				paths = append(paths, filepath.Join(paths[0], f.Name()))
			}
		case !info.Mode().IsRegular():
			err = fmt.Errorf("the answer log %s is not a regular file", paths[0])
		default:
			var f *os.File
			if f, err = os.Open(paths[0]); err == nil {
				logs = append(logs, answerLog{f, info.Size()})
			}
		}
		if errors.Is(err, os.ErrNotExist) {
			missing = append(missing, paths[0])
		} else if err != nil {
			return logs, missing, err
		}
	}
	return logs, missing, nil
}

func (logs answerLogs) close() {
	for _, l := range logs {
		l.Close()
	}
}

func (l answerLog) markAt(offset int64) logMark {
	b := make([]byte, max(0, min(offset, markBytes)))
	n, _ := l.ReadAt(b, offset-int64(len(b))) // After an error, the log is read again.
	return logMark{offset, fmt.Sprintf("%.16x", sha256.Sum256(b[:n]))}
}

type lineVisitor func(line []byte, offset int64) (isSettled bool, err error)

// readFrom calls visit for each line after a mark. It returns the mark before the first line that is
// incomplete, or that visit does not report as settled.
func (l answerLog) readFrom(mark logMark, visit lineVisitor) (logMark, error) {
	if mark.Offset < 0 || mark.Offset > l.size || l.markAt(mark.Offset) != mark {
		mark.Offset = 0
	}
	if mark.Offset == l.size {
		return l.markAt(l.size), nil
	}
	text, err := l.decode()
	if text == nil && err == nil {
		settled, _, err := readLines(io.NewSectionReader(l, mark.Offset, l.size-mark.Offset), mark.Offset, min(l.size-mark.Offset+1, maxAnswerBytes), visit)
		return l.markAt(settled), err
	}
	var settled, end int64
	if err == nil {
		settled, end, err = readLines(text, 0, maxAnswerBytes, visit)
	}
	if err != nil {
		return mark, fmt.Errorf("answer log %s: %w", l.Name(), err)
	} else if settled < end { // Only its end is a position in an encoded log.
		return l.markAt(0), nil
	}
	return l.markAt(l.size), nil
}

// decode returns the text of a log in gzip or UTF-16, and otherwise nil.
func (l answerLog) decode() (io.Reader, error) {
	r := bufio.NewReader(io.NewSectionReader(l, 0, l.size))
	switch head, _ := r.Peek(2); string(head) {
	case "\x1f\x8b":
		return gzip.NewReader(r)
	case "\xff\xfe", "\xfe\xff":
		return unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewDecoder().Reader(r), nil
	}
	return nil, nil
}

// readLines visits the lines of r, which starts at an offset. It returns the offsets of the first line
// that is not settled, and of the end.
func readLines(r io.Reader, at, maxLine int64, visit lineVisitor) (settled, end int64, _ error) {
	lines := bufio.NewReaderSize(r, int(maxLine))
	for settled = at; ; {
		line, readErr := lines.ReadSlice('\n')
		if readErr != nil && readErr != io.EOF && readErr != bufio.ErrBufferFull {
			return settled, at, readErr
		}
		isSettled, err := visit(bytes.TrimSpace(bytes.TrimPrefix(line, []byte("\ufeff"))), at)
		if isSettled && settled == at && readErr != io.EOF {
			settled += int64(len(line))
		}
		if at += int64(len(line)); err != nil || readErr == io.EOF {
			return settled, at, err
		}
	}
}
