//go:build unix

package main

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// TestInterruptEndsWaitForInput sends the signal after the command has opened a pipe that delivers
// no data.
func TestInterruptEndsWaitForInput(t *testing.T) {
	for _, line := range []string{"put a -", "put a", "put a @PIPE", "batch", "batch PIPE", "import -", "import PIPE", "get a --access-key-file -",
		"get a --access-key-file PIPE", "verify a --value -", "verify a --verifier-key PIPE", "verify a --policy PIPE"} {
		l, c := newTestCLI(t)
		pipe := filepath.Join(t.TempDir(), "pipe")
		if err := syscall.Mkfifo(pipe, 0o600); err != nil {
			t.Fatal(err)
		}
		var errs strings.Builder
		a := newApp(&environment{stdin: namedPipe(pipe), stderr: &errs, fs: c.fs,
			getenv: func(name string) string { return c.env[name] }, isTerminal: func(any) bool { return false }}, io.Discard, "")
		ctx, interrupt := context.WithCancel(t.Context())
		go func() {
			if w, err := os.OpenFile(pipe, os.O_WRONLY, 0); err == nil {
				context.AfterFunc(t.Context(), func() { w.Close() })
			}
			interrupt()
		}()
		code := a.run(ctx, strings.Fields(strings.ReplaceAll(line, "PIPE", pipe)))
		if code != exitFailure || !strings.Contains(errs.String(), "interrupted") || l.last != nil {
			t.Errorf("%s: exit %d, %s", line, code, &errs)
		}
	}
}

// namedPipe is a reader that opens the pipe when it is read.
type namedPipe string

func (p namedPipe) Read(b []byte) (int, error) {
	f, err := os.Open(string(p))
	if err != nil {
		return 0, err
	}
	defer f.Close()
	return f.Read(b)
}

func TestSignalsEndBlockedCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		signals := make(chan os.Signal, 2)
		for n, grace := range map[int]time.Duration{1: firstSignalGrace, 2: secondSignalGrace} {
			for range n {
				signals <- os.Interrupt
			}
			unread, stderr := io.Pipe()
			defer unread.Close()
			began := time.Now()
			code := superviseCommand(signals, stderr, new(atomic.Int64), func(context.Context) int { <-t.Context().Done(); return exitOK })
			if code != exitFailure || time.Since(began) != grace+secondSignalGrace {
				t.Errorf("%d signals: exit %d after %v", n, code, time.Since(began))
			}
		}
		signals <- os.Interrupt
		if code := superviseCommand(signals, io.Discard, new(atomic.Int64), func(ctx context.Context) int { <-ctx.Done(); return exitCorrupt }); code != exitCorrupt {
			t.Errorf("a command that exits on its own: exit %d", code)
		}
	})
}
