package wal

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/vfs"
)

// copyingFS controls whether the log directory and its files report in-place overwrites.
type copyingFS struct {
	vfs.FS
	dir, files bool
}

func (c copyingFS) DisableCopyOnWrite(name string) bool {
	if name == "wal" {
		return c.dir
	}
	return c.files
}

func TestCopyOnWrite(t *testing.T) {
	for name, c := range map[string]struct{ dir, files, warns, recycles bool }{
		"in place":                   {dir: true, files: true, recycles: true},
		"files from before the flag": {dir: true},
		"no such flag":               {warns: true, recycles: true},
	} {
		var logged bytes.Buffer
		l, err := Open(Options{FS: copyingFS{vfs.NewMem(), c.dir, c.files}, Dir: "wal", FileBytes: 4096,
			Logger: slog.New(slog.NewTextHandler(&logged, nil))})
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		for i := range uint64(10) {
			mustAppend(t, l, nil, makeEntries(i+1, 1, 1, 1000))
		}
		if err := l.Trim(10); err != nil || l.Spares() > 0 != c.recycles || strings.Contains(logged.String(), "copy-on-write file system") != c.warns {
			t.Errorf("%s: %v, %d spares, logged %q", name, err, l.Spares(), &logged)
		}
	}
}
