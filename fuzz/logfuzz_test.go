package fuzz

import (
	"bytes"
	"path"
	"testing"

	"github.com/scribe-ledger/scribe/vfs"
)

// Without edits, the reassembled files equal those that the log wrote.
func TestLogTakenApart(t *testing.T) {
	subject, err := takeLogApart(validLog())
	if err != nil {
		t.Fatal(err)
	}
	files := run(subject, nil).files
	if len(files) < 4 {
		t.Errorf("the log has %d files, and is to have several", len(files)-1)
	}
	for _, f := range files {
		want, err := vfs.ReadFile(validLog(), path.Join(logDir, f.name), 1<<20)
		if err != nil || !bytes.Equal(f.data, want) {
			t.Errorf("%s: %d bytes are joined to %d others, %v", f.name, len(want), len(f.data), err)
		}
	}
	tryLog(t, nil)
}

// TestLogs is a short run of FuzzLog.
func TestLogs(t *testing.T) {
	draw(1, 2000, func(_ uint8, code []byte) { tryLog(t, code) })
}

func FuzzLog(f *testing.F) {
	draw(2, 50, func(_ uint8, code []byte) { f.Add(code) })
	f.Fuzz(func(t *testing.T, code []byte) { tryLog(t, code) })
}
