package vfs_test

import (
	"testing"

	"github.com/scribe-ledger/scribe/vfs"
)

// TestAppenderBoundsUnsyncedData checks that a long file is synced while it is written.
func TestAppenderBoundsUnsyncedData(t *testing.T) {
	const piece, pieces, bound = 512 << 10, 20, 4 << 20
	f, err := vfs.NewMem().Create("f")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	file := &syncCounter{File: f}
	a := &vfs.Appender{File: file}
	for range pieces {
		if _, err := a.Write(make([]byte, piece)); err != nil {
			t.Fatal(err)
		}
	}
	if want := piece * pieces / bound; file.syncs != want {
		t.Errorf("%d syncs for %d bytes, want %d", file.syncs, piece*pieces, want)
	}
}

type syncCounter struct {
	vfs.File
	syncs int
}

func (f *syncCounter) Sync() error {
	f.syncs++
	return f.File.Sync()
}
