package datafile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/scribe-ledger/scribe/internal/admin/bulk/spool"
)

const zipSignature = "PK\x03\x04"

// readFile reads a workbook, a compressed file or text, depending on its first bytes. If in is an
// *io.SectionReader, it is not copied and its progress is reported.
func (r *reader) readFile(in io.Reader, name string) error {
	buffered := bufio.NewReader(in)
	file, isFile := in.(*io.SectionReader)
	if r.Log && !isFile && r.Flush != nil && r.isPlainLog(buffered) {
		return r.followLog(buffered)
	}
	head, err := buffered.Peek(len(zipSignature))
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	_, named := CutCompression(name)
	compression, isZIP := detectCompression(head), string(head) == zipSignature
	switch {
	case len(head) < len(zipSignature) && (named != "" || FormatOf(name) == XLSX):
		return fmt.Errorf("the file is truncated: it has only %d bytes; copy or download it again", len(head))
	case compression == "" && !isZIP && !isFile && !r.Types.IsSet():
		return r.readText(buffered)
	case !isFile:
		var copied spool.Buffer
		defer copied.Close()
		if _, err := buffered.WriteTo(&copied); err != nil {
			return err
		}
		file = io.NewSectionReader(&copied, 0, copied.Size())
	}
	read := func(r *reader) error {
		switch {
		case isZIP:
			return r.readWorkbook(file)
		case compression == "":
			return r.readText(r.measure(file))
		}
		return r.readCompressed(io.NewSectionReader(file, 0, file.Size()), compression)
	}
	if r.Types.IsSet() { // a column's last cell can decide how its first is read
		survey := *r
		survey.isSurvey, survey.Note = true, nil
		if err := read(&survey); err != nil {
			return err
		}
		r.types = survey.types
	}
	return read(r)
}

// measure returns a reader of the whole file that reports its progress.
func (r *reader) measure(file *io.SectionReader) io.Reader {
	return &meter{in: io.NewSectionReader(file, 0, file.Size()), report: func(done int64) error {
		return r.Progress(done, file.Size())
	}}
}

// meter reports how many bytes have been read. An error from report fails the read.
type meter struct {
	in     io.Reader
	done   int64
	report func(done int64) error
}

func (m *meter) Read(b []byte) (int, error) {
	n, err := m.in.Read(b)
	m.done += int64(n)
	if err := m.report(m.done); err != nil {
		return 0, err
	}
	return n, err
}

const utf32Advice = "UTF-32, which --encoding does not support; use iconv -f UTF-32 -t UTF-8 FILE | scribe import -"

// foreignFormats lists files that are not text, and what to do with each. Formats that readFile
// recognizes reach this list only inside a compressed file.
var foreignFormats = []struct {
	offset            int
	signature, advice string
}{
	{0, "\xd0\xcf\x11\xe0", "an Excel 97-2003 workbook (.xls) or a workbook encrypted with a password; " +
		"save it as .xlsx without a password, or as CSV"},
	{0, zipSignature, "a compressed workbook or ZIP archive; unpack it with gunzip or unzstd"},
	{0, "PK\x05\x06", "an empty ZIP archive"},
	{0, "\x1f\x8b", "compressed twice; unpack it once with gunzip or unzstd"},
	{0, "\x28\xb5\x2f\xfd", "compressed twice; unpack it once with gunzip or unzstd"},
	{4, "1AY&SY", "compressed with bzip2; use bzcat FILE | scribe import -"},
	{0, "\xfd7zXZ\x00", "compressed with xz; use xzcat FILE | scribe import -"},
	{0, "\x04\x22\x4d\x18", "compressed with LZ4; use lz4cat FILE | scribe import -"},
	{0, "7z\xbc\xaf", "a 7-Zip archive; unpack it and import its files"},
	{0, "Rar!\x1a", "a RAR archive; unpack it and import its files"},
	{257, "ustar\x00", "a tar archive; unpack it with tar -xf and import its files"},
	{257, "ustar  \x00", "a tar archive; unpack it with tar -xf and import its files"},
	{0, "\xff\xfe\x00\x00", utf32Advice}, // The decoder would take this for the mark of UTF-16.
	{0, "\x00\x00\xfe\xff", utf32Advice},
	{0, "PAR1\x15", "a Parquet file; convert it to CSV or NDJSON"},
	{0, "SQLite format 3\x00", "an SQLite database; export a table as CSV"},
}

// checkIsText returns an error if head is the start of a known binary format.
func checkIsText(head []byte) error {
	for _, f := range foreignFormats {
		if bytes.HasPrefix(head[min(f.offset, len(head)):], []byte(f.signature)) {
			return errors.New("the file is " + f.advice)
		}
	}
	return nil
}
