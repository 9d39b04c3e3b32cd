package spool

import (
	"bytes"
	"io"
	"math/rand/v2"
	"os"
	"testing"
)

func TestReadsSpanMemoryAndFile(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	want := make([]byte, memoryBytes+1000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(want) // it never fails
	var b Buffer
	for _, chunk := range [][]byte{want[:10], want[10 : memoryBytes+10], want[memoryBytes+10:]} {
		if _, err := b.Write(chunk); err != nil {
			t.Fatal(err)
		}
	}
	for _, offset := range []int{0, memoryBytes - 100, memoryBytes - 50, memoryBytes, len(want) - 100} {
		got := make([]byte, 100)
		if _, err := b.ReadAt(got, int64(offset)); err != nil || !bytes.Equal(got, want[offset:][:100]) {
			t.Errorf("wrong bytes at %d: %v", offset, err)
		}
	}
	if n, err := b.ReadAt(make([]byte, 2), b.Size()-1); n != 1 || err != io.EOF {
		t.Errorf("at the end, read %d bytes and %v", n, err)
	}
	b.Close()
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("left %v: %v", left, err)
	}
}
