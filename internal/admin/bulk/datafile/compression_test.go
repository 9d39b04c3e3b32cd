package datafile

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"testing"
)

func compressed(t *testing.T, c Compression, text string) string {
	t.Helper()
	var out strings.Builder
	if err := c.Compress(&out, func(w io.Writer) error {
		_, err := io.WriteString(w, text)
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

// check reads the file and compares its records and notes or, if fails is set, its error.
func (f readCase) check(t *testing.T, fails bool) {
	t.Helper()
	got, message, err := f.read(t)
	if err != nil {
		message = err.Error()
	}
	if (err != nil) != fails || !fails && got != f.want || !strings.Contains(message, f.wantMessage) {
		t.Errorf("got %.200s, %q and the error %v; want %s and %q", got, message, err, f.want, f.wantMessage)
	}
}

func TestReadCompressed(t *testing.T) {
	for _, c := range []Compression{Gzip, Zstd} {
		for _, text := range []string{clean, "id\tname\n1\tZoë\n2\tBob\n", zoe + "\n" + bob + "\n", "[" + zoe + "," + bob + "]"} {
			readCase{text: compressed(t, c, text), want: cleanResult}.check(t, false)
			readCase{text: compressed(t, c, text[:12]) + compressed(t, c, text[12:]), want: cleanResult}.check(t, false)
		}
		readCase{text: compressed(t, c, ""), wantMessage: "no records"}.check(t, false)
	}
	skippable := "\x50\x2a\x4d\x18\x02\x00\x00\x00xx"
	readCase{text: skippable + compressed(t, Zstd, clean), want: cleanResult}.check(t, false)
}

func TestCompressedFileName(t *testing.T) {
	key, _ := ParseTemplate("{#file}/{id}")
	var got string
	file := compressed(t, Gzip, "id\ta,b\n1\t2,3\n") // only the name shows the separator
	err := ReadRecords(strings.NewReader(file), "in/April.TSV.GZ", ReadOptions{Key: key}, func(r Record) error {
		got = r.Key + "=" + string(r.Value)
		return nil
	})
	if want := `April/1={"id":"1","a,b":"2,3"}`; err != nil || got != want {
		t.Errorf("got %s and %v, want %s", got, err, want)
	}
	for _, name := range []string{"a.csv.gz", "a.zst", "a.xlsx"} {
		if err := ReadRecords(strings.NewReader(""), name, ReadOptions{}, nil); err == nil || !strings.Contains(err.Error(), "truncated") {
			t.Errorf("the empty file %s: %v", name, err)
		}
	}
}

// TestCorruptCompressedFileHasNoRecords includes corruption after the last line that is wanted.
func TestCorruptCompressedFileHasNoRecords(t *testing.T) {
	for _, c := range []Compression{Gzip, Zstd} {
		file := compressed(t, c, clean)
		flipped := []byte(file)
		flipped[len(flipped)-5] ^= 1
		broken := []string{string(flipped), file + "garbage"}
		for n := 4; n < len(file); n++ {
			broken = append(broken, file[:n], file+file[:n])
		}
		for _, text := range broken {
			got, _, err := readCase{text: text, o: ReadOptions{LastLine: 2}}.read(t)
			if got != "" || err == nil || !strings.Contains(err.Error(), "truncated or corrupt") {
				t.Errorf("%q: got %s and %v", text, got, err)
			}
		}
	}
}

func TestExpansionIsLimited(t *testing.T) {
	size := int64(len(clean))
	for _, c := range []Compression{Gzip, Zstd} {
		file := compressed(t, c, clean)
		readCase{text: file, o: ReadOptions{MaxExpandedBytes: size}, want: cleanResult}.check(t, false)
		readCase{text: file, o: ReadOptions{MaxExpandedBytes: size - 1}, wantMessage: "--max-expanded-size"}.check(t, true)
	}
	bomb := strings.Repeat(compressed(t, Zstd, strings.Repeat("\x00", 16<<20)), 64)
	readCase{text: bomb, wantMessage: "the limit of 256.0 MiB"}.check(t, true)
	hugeWindow := "\x28\xb5\x2f\xfd\x00\xa8\x01\x00\x00" // an empty frame that asks for 2 GiB
	readCase{text: hugeWindow, wantMessage: "more than 128 MiB of memory"}.check(t, true)
}

func TestOtherFormatsAreNamed(t *testing.T) {
	var archive strings.Builder
	if w := tar.NewWriter(&archive); w.WriteHeader(&tar.Header{Name: "id"}) != nil || w.Close() != nil {
		t.Fatal("cannot write a tar archive")
	}
	for text, want := range map[string]string{
		"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1":              "(.xls) or a workbook encrypted",
		zipped(t, "mimetype", "", "content.xml", ""):    "(.ods)",
		zipped(t, "xl/workbook.bin", ""):                "(.xlsb)",
		zipped(t, "orders.csv", clean):                  "a ZIP archive, not a workbook",
		"BZh91AY&SY":                                    "bzcat",
		"\xfd7zXZ\x00":                                  "xzcat",
		compressed(t, Gzip, archive.String()):           "tar -xf",
		compressed(t, Gzip, compressed(t, Zstd, clean)): "compressed twice",
		compressed(t, Gzip, testBook{}.zip(t)):          "a compressed workbook",
	} {
		readCase{text: text, wantMessage: want}.check(t, true)
	}
	readCase{text: clean, o: ReadOptions{Format: XLSX}, wantMessage: "not a workbook"}.check(t, true)
	readCase{text: testBook{}.zip(t), o: ReadOptions{Format: CSV}, wantMessage: "a workbook, not csv"}.check(t, true)
}

func TestReadingReportsProgressAndStops(t *testing.T) {
	key, _ := ParseTemplate("{id}")
	for _, text := range []string{clean, compressed(t, Gzip, clean), testBook{rows: textRow("1", "a")}.zip(t)} {
		var done, total int64
		var stop error
		o := ReadOptions{Key: key, Progress: func(d, t int64) error {
			done, total = d, t
			return stop
		}}
		read := func() error {
			file := io.NewSectionReader(bytes.NewReader([]byte(text)), 0, int64(len(text)))
			return ReadRecords(file, "a", o, func(Record) error { return nil })
		}
		if err := read(); err != nil || done != total || total == 0 {
			t.Errorf("%.8q: progress ended at %d of %d with %v", text, done, total, err)
		}
		if stop = context.Canceled; !errors.Is(read(), stop) {
			t.Errorf("%.8q: reading was not canceled", text)
		}
	}
}
