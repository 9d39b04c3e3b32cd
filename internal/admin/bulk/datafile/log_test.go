package datafile

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/scribe-ledger/scribe/client"
)

func TestLogKeys(t *testing.T) {
	read := func(text string) []string {
		records, _, err := readCase{text: text, key: "-", o: ReadOptions{Log: true}}.read(t)
		if err != nil {
			t.Fatal(err)
		}
		return strings.Fields(records)
	}
	log := read("a\nb\nb\n")
	if len(log) != 3 || log[0] != "87428fc52280/000000000001-87428fc522803d31=a" || log[1] >= log[2] {
		t.Fatalf("got the records %q", log)
	}
	if grown := read(compressed(t, Gzip, "a\r\nb\r\nb\r\n\r\n\xff")); len(grown) != 4 || !slices.Equal(grown[:3], log) {
		t.Errorf("the log %q grew to %q", log, grown)
	}
	if other := read("a\nc\nb\n"); other[2] == log[2] {
		t.Errorf("different logs share the record %s", log[2])
	}
}

// TestGrowingLog imports a log after each byte that it gains.
func TestGrowingLog(t *testing.T) {
	const log = "\x00\x00\x00\x00\x00one\r\n\ntwo é\nthree\n"
	whole, _, _ := readCase{text: log, key: "-", o: ReadOptions{Log: true}}.read(t)
	for _, flush := range []func() error{nil, func() error { return nil }} {
		for n := range len(log) + 1 {
			got, _, err := readCase{text: log[:n], key: "-", o: ReadOptions{Log: true, UnfinishedLine: Drop, Flush: flush}}.read(t)
			complete := strings.Count(strings.Replace(log[:n], "\n\n", "\n", 1), "\n")
			if err != nil || !strings.HasPrefix(whole+" ", strings.TrimLeft(got+" ", " ")) || strings.Count(got, "=") != complete {
				t.Errorf("%q has the records %q and the error %v, want %d of %q", log[:n], got, err, complete, whole)
			}
		}
	}
	readCase{text: "7\n8", key: "{#}", o: ReadOptions{Log: true}, want: "1=7 2=8", wantMessage: "--unfinished-line skip"}.check(t, false)
}

func TestLogAfterTruncation(t *testing.T) {
	read := func(text, encoding string) (keys, values []string, err error) {
		err = ReadRecords(strings.NewReader(text), "app.log", ReadOptions{Log: true, Encoding: encoding}, func(r Record) error {
			keys, values = append(keys, r.Key), append(values, string(r.Value))
			return nil
		})
		return keys, values, err
	}
	hole := strings.Repeat("\x00", client.MaxWriterValueBytes+2)
	for _, c := range []struct{ hole, text, encoding, want string }{
		{hole, "a\n\x00b\n", "", "a|\x00b"},
		{hole[:9], "\na\n", "", "a"},
		{hole[:2*headBytes], "\xe9\n", "windows-1252", "é"},
		{hole[:8], "\x00a\x00\n", "utf-16be", "a"},
	} {
		keys, values, err := read(c.hole+c.text, c.encoding)
		if err != nil || strings.Join(values, "|") != c.want {
			t.Fatalf("%q has the values %.40q and the error %v", c.text, values, err)
		}
		firstLine, _, _ := strings.Cut(c.text, "\n")
		if want := fmt.Sprintf("%.6x/", sha256.Sum256([]byte(c.hole+firstLine+"\n"))); c.encoding == "" && !strings.HasPrefix(keys[0], want) {
			t.Errorf("%q has the key %s, want the prefix %s", c.text, keys[0], want)
		}
	}
	if _, _, err := read(hole[:8]+"a\x00b\x00\n\x00", ""); !errors.Is(err, errAlternatingNULs) {
		t.Errorf("UTF-16 after NULs: %v", err)
	}
	readCase{text: hole[:8] + zoe, wantMessage: logHint}.check(t, true)
}

func TestPipedLogIsFlushedBeforeEachRead(t *testing.T) {
	var events string
	in := io.MultiReader(strings.NewReader("a\n"), strings.NewReader("b\nc\nincomplete"), iotest.ErrReader(io.ErrClosedPipe))
	o := ReadOptions{Log: true, Flush: func() error { events += "|"; return nil }}
	err := ReadRecords(in, "stdin", o, func(r Record) error { events += string(r.Value); return nil })
	if events != "|a|bc||" || !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("got the events %s and the error %v", events, err)
	}
}
