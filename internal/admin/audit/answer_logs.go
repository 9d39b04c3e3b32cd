package audit

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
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

// readFrom calls visit for each line after a mark. It returns the mark before the first line that is
// incomplete, or that visit does not report as settled.
func (l answerLog) readFrom(mark logMark, visit func(line []byte, offset int64) (isSettled bool, err error)) (logMark, error) {
	if mark.Offset < 0 || mark.Offset > l.size || l.markAt(mark.Offset) != mark {
		mark.Offset = 0
	}
	at := mark.Offset
	lines := bufio.NewReaderSize(io.NewSectionReader(l, at, l.size-at), int(min(l.size-at+1, maxAnswerBytes)))
	for {
		line, readErr := lines.ReadSlice('\n')
		if readErr != nil && readErr != io.EOF && readErr != bufio.ErrBufferFull {
			return mark, readErr
		}
		isSettled, err := visit(bytes.TrimSpace(line), at)
		if err != nil || readErr == io.EOF {
			return l.markAt(mark.Offset), err
		}
		if isSettled && mark.Offset == at {
			mark.Offset += int64(len(line))
		}
		at += int64(len(line))
	}
}
