package segfile

import (
	"bytes"
	"encoding/binary"
	"io"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// The files of these tests have valid checksums, so only a check of their structure rejects them.

// checkCorrupt checks that err is a *vfs.CorruptError whose message contains want.
func checkCorrupt(t *testing.T, err error, want string) {
	t.Helper()
	if !isCorrupt(err) || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want corruption with %q", err, want)
	}
}

// changeFooter changes the footer of file in place and recomputes its checksum.
func changeFooter(t *testing.T, file []byte, change func(*footer)) {
	t.Helper()
	b := file[len(file)-footerLen:]
	f, err := parseFooter("f", b, int64(len(file)))
	testkit.NoError(t, err)
	change(&f)
	copy(b, f.append(nil))
}

// writeAndOpen returns a file with the contents that fill writes, and a reader of those bytes.
func writeAndOpen(t *testing.T, fill func(*Writer) error) ([]byte, *Reader) {
	t.Helper()
	var buf bytes.Buffer
	w, err := NewWriter(&buf, WriterOptions{Compression: NoCompression})
	testkit.NoError(t, err)
	testkit.NoError(t, fill(w))
	_, err = w.Finish()
	testkit.NoError(t, err)

	r, err := Open(NewBytesSource("f", buf.Bytes()))
	testkit.NoError(t, err)
	return buf.Bytes(), r
}

func TestOpenRejectsInconsistentFooter(t *testing.T) {
	for want, change := range map[string]func(*footer){
		"unsupported format version 2": func(f *footer) { f.version++ },
		"exceeds the limit":            func(f *footer) { f.fileLen = MaxFileBytes + 1 },
		"but the file has":             func(f *footer) { f.fileLen++ },
		"has an invalid length":        func(f *footer) { f.tableOffset, f.tableLen = f.tableOffset+1, f.tableLen-1 },
		"does not end at the footer":   func(f *footer) { f.tableOffset-- },
		"after the section table":      func(f *footer) { f.metaOffset = f.tableOffset + 1 },
	} {
		file := smallFile(t, NoCompression)
		changeFooter(t, file, change)
		_, err := Open(NewBytesSource("f", file))
		checkCorrupt(t, err, want)
	}
}

func TestCopyToRejectsChangedFooter(t *testing.T) {
	file, r := writeAndOpen(t, func(*Writer) error { return nil })
	changeFooter(t, file, func(f *footer) { f.salt++ })
	checkCorrupt(t, r.CopyTo(io.Discard), "the footer has changed")
}

func TestCopyToRejectsBytesOutsideBlocks(t *testing.T) {
	_, r := writeAndOpen(t, func(w *Writer) error { return w.write([]byte("stray")) })
	checkCorrupt(t, r.CopyTo(io.Discard), "5 bytes are too few for a block")
}

func TestDataBlocksRejectsInvalidLengths(t *testing.T) {
	for _, storedLen := range []uint32{0, 5} {
		file, r := writeAndOpen(t, func(w *Writer) error {
			_, err := w.AppendRaw([]byte("four"))
			return err
		})
		binary.LittleEndian.PutUint32(file[5:], storedLen)
		_, err := r.DataBlocks()
		checkCorrupt(t, err, "is empty or extends into the meta tail")
	}
}

func TestRunMustMatchItsSize(t *testing.T) {
	const size = PieceBytes + 10
	var h Handle
	file, r := writeAndOpen(t, func(w *Writer) (err error) {
		h, err = w.AppendRun(make([]byte, size))
		return err
	})

	run, err := r.OpenRun(h, size+1)
	testkit.NoError(t, err)
	w, err := NewWriter(io.Discard, WriterOptions{})
	testkit.NoError(t, err)
	_, err = w.CopyRun(run)
	checkCorrupt(t, err, "piece 1 of a run has 10 bytes, not 11")

	// The directory's 8 stored bytes become an S2 literal of 6 bytes.
	at := h.Length - directoryLen(size)
	head := blockHeader{method: methodS2, rawLen: 6, storedLen: 8}
	head.encode(file[at:])
	copy(file[at+blockHeaderLen:], []byte{6, 5 << 2})
	ResealBlock(file, at)
	_, err = r.OpenRun(h, size)
	checkCorrupt(t, err, "run directory has 6 bytes for 2 pieces")
}

func TestSectionBlockStaysInItsSection(t *testing.T) {
	var h Handle
	_, r := writeAndOpen(t, func(w *Writer) error {
		testkit.NoError(t, w.AddSection(1, []byte("other")))
		return w.AddBlockSection(2, func() (err error) {
			h, err = w.AppendRaw([]byte("block"))
			return err
		})
	})

	_, err := r.SectionBlock(2, h, nil)
	testkit.NoError(t, err)
	_, err = r.SectionBlock(1, h, nil)
	checkCorrupt(t, err, "is outside section 1")
}

func TestPageMustMatchTheVerifiedSection(t *testing.T) {
	section := []byte("two pages")
	file, r := writeAndOpen(t, func(w *Writer) error { return w.AddSection(1, section) })
	pages := NewPages(0, section, 5)
	file[5] ^= 1
	Reseal(file)

	_, err := r.Page(&pages, 0)
	testkit.NoError(t, err)
	_, err = r.Page(&pages, 1)
	checkCorrupt(t, err, "page of a section (4 bytes)")
}

func TestBytesSourceRejectsNegativeOffset(t *testing.T) {
	n, err := NewBytesSource("f", []byte("data")).ReadAt(make([]byte, 1), -1)
	if n != 0 || err == nil || !strings.Contains(err.Error(), "negative offset") {
		t.Errorf("%d bytes, %v", n, err)
	}
}
