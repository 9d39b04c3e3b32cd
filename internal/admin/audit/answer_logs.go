package audit

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	textencoding "golang.org/x/text/encoding"

	"github.com/scribe-ledger/scribe/internal/base/plaintext"
)

// An answerLog is a file of kept answers, up to its size when it was opened.
type answerLog struct {
	*os.File
	size int64
}

// answerLogs holds the logs that one step checks.
type answerLogs struct {
	files    []answerLog
	missing  []string // the paths that do not exist
	problems []error  // one for each other path that could not be opened

	directories []os.FileInfo // those that have been listed
}

// openAnswerLogs opens the files, and those in the directories. A path that fails does not affect the
// others. The caller must close the result.
func openAnswerLogs(paths []string) *answerLogs {
	logs := new(answerLogs)
	for _, path := range paths {
		logs.add(path)
	}
	return logs
}

func (logs *answerLogs) add(path string) {
	err := logs.open(path)
	if errors.Is(err, os.ErrNotExist) {
		logs.missing = append(logs.missing, path)
	} else if err != nil {
		logs.problems = append(logs.problems, fmt.Errorf("the answer log %s cannot be opened: %w", path, err))
	}
}

func (logs *answerLogs) open(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if info.IsDir() {
		return logs.addDirectory(path, info)
	}
	if !info.Mode().IsRegular() { // Opening a named pipe could block forever.
		return errors.New("it is not a regular file")
	}
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	logs.files = append(logs.files, answerLog{file, info.Size()})
	return nil
}

func (logs *answerLogs) addDirectory(path string, info os.FileInfo) error {
	isListed := slices.ContainsFunc(logs.directories, func(other os.FileInfo) bool { return os.SameFile(other, info) })
	if isListed { // A symbolic link can lead back to its own directory.
		return nil
	}
	logs.directories = append(logs.directories, info)
	entries, err := os.ReadDir(path)
	for _, entry := range entries {
		logs.add(filepath.Join(path, entry.Name()))
	}
	return err
}

func (logs *answerLogs) close() {
	for _, l := range logs.files {
		l.Close()
	}
}

// A logEncoding is the form in which a log's file stores its text.
type logEncoding int

const (
	encodingPlain logEncoding = iota
	encodingGzip
	encodingUTF16
)

func (l answerLog) encoding() logEncoding {
	var head [2]byte
	_, _ = l.ReadAt(head[:], 0) // Reading the text reports a lasting error.
	switch string(head[:]) {
	case "\x1f\x8b":
		return encodingGzip
	case "\xff\xfe", "\xfe\xff":
		return encodingUTF16
	}
	return encodingPlain
}

// bytesFrom returns the file's bytes from an offset on.
func (l answerLog) bytesFrom(offset int64) io.Reader {
	return io.NewSectionReader(l, offset, l.size-offset)
}

// A logText reads the lines of a log, in UTF-8.
type logText struct {
	log      answerLog
	encoding logEncoding
	reader   *bufio.Reader
	offset   int64 // of the next line in the text, which is its offset in the file only for a plain log
}

func (l answerLog) openText() (*logText, error) {
	encoding, text := l.encoding(), l.bytesFrom(0)
	switch encoding {
	case encodingGzip:
		decompressed, err := gzip.NewReader(text)
		if err != nil {
			return nil, err
		}
		text = decompressed
	case encodingUTF16:
		text = plaintext.NewReader(text, textencoding.Nop)
	}
	reader := bufio.NewReaderSize(text, 64<<10)
	head, err := reader.Peek(maxMagicBytes)
	if err != nil && err != io.EOF {
		return nil, err
	}
	// Such a file has no readable line. If those were only skipped, none of its answers would ever be checked.
	for magic, format := range compressedFormats {
		if bytes.HasPrefix(head, []byte(magic)) {
			return nil, fmt.Errorf("its text is compressed with %s; decompress it, or use gzip once", format)
		}
	}
	return &logText{log: l, encoding: encoding, reader: reader}, nil
}

const maxMagicBytes = 6

// compressedFormats names the formats that the text of a log must not have, by their first bytes.
var compressedFormats = map[string]string{
	"\x1f\x8b":         "gzip",
	"BZh":              "bzip2",
	"\xfd7zXZ\x00":     "xz",
	"\x28\xb5\x2f\xfd": "zstd",
	"\x04\x22\x4d\x18": "lz4",
	"PK\x03\x04":       "zip",
}

// skipTo moves forward to an offset.
func (t *logText) skipTo(offset int64) error {
	skipped := offset - t.offset
	t.offset = offset
	if t.encoding == encodingPlain && skipped > int64(t.reader.Buffered()) {
		t.reader.Reset(t.log.bytesFrom(offset))
		return nil
	}
	_, err := io.CopyN(io.Discard, t.reader, skipped)
	return err
}

var errLineTooLong = errors.New("the line is too long to check")

// readLine returns the next line without the white space around it. It returns io.EOF with a line that
// has no newline, which may be empty. It moves past a line of more than maxBytes, and returns errLineTooLong.
func (t *logText) readLine(maxBytes int) ([]byte, error) {
	var line []byte
	start := t.offset
	for {
		chunk, err := t.reader.ReadSlice('\n')
		t.offset += int64(len(chunk))
		isTooLong := t.offset-start > int64(maxBytes)
		if !isTooLong {
			line = append(line, chunk...)
		}
		switch {
		case err == bufio.ErrBufferFull:
			// The line continues in the next chunk.
		case err != nil && err != io.EOF:
			return nil, err
		case isTooLong:
			return nil, errLineTooLong
		default:
			return bytes.TrimSpace(bytes.TrimPrefix(line, []byte("\ufeff"))), err
		}
	}
}
