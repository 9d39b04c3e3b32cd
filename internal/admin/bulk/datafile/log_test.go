package datafile

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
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

func TestPipedLogIsFlushedBeforeEachRead(t *testing.T) {
	var events string
	in := io.MultiReader(strings.NewReader("a\n"), strings.NewReader("b\nc\nincomplete"), iotest.ErrReader(io.ErrClosedPipe))
	o := ReadOptions{Log: true, Flush: func() error { events += "|"; return nil }}
	err := ReadRecords(in, "stdin", o, func(r Record) error { events += string(r.Value); return nil })
	if events != "|a|bc||" || !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("got the events %s and the error %v", events, err)
	}
}
