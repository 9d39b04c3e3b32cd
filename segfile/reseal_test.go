package segfile

import (
	"bytes"
	"os"
	"testing"
)

// TestReseal checks that a valid file is unchanged and that a modified block verifies again.
func TestReseal(t *testing.T) {
	was, err := os.ReadFile("testdata/small.seg")
	if err != nil {
		t.Fatal(err)
	}
	file := bytes.Clone(was)
	Reseal(file)
	if !bytes.Equal(file, was) {
		t.Fatal("a whole file changes")
	}
	first := Handle{Length: blockHeaderLen + uint64(parseBlockHeader(file).storedLen)}
	read := func() error {
		r, err := Open(NewBytesSource("f", file))
		if err != nil {
			return err
		}
		_, err = r.storedRaw(first)
		return err
	}
	file[blockHeaderLen] ^= 1
	if read() == nil {
		t.Fatal("a changed byte is not seen")
	}
	ResealBlock(file, 0)
	if err := read(); err != nil {
		t.Error(err)
	}
}

// storedRaw verifies a block without decompressing it.
func (r *Reader) storedRaw(h Handle) ([]byte, error) {
	_, b, err := r.storedBlock(h, nil)
	return b, err
}
