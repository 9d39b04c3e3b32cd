package logflow

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// gatedLog is a log destination whose writes block until gate is closed.
type gatedLog struct {
	gate  chan struct{}
	delay time.Duration // for each write
	err   error

	mu   sync.Mutex
	text bytes.Buffer
}

func (g *gatedLog) Write(p []byte) (int, error) {
	if g.gate != nil {
		<-g.gate
	}
	time.Sleep(g.delay)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.text.Write(p)
	return len(p), g.err
}

func (g *gatedLog) String() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.text.String()
}

func writeNotice(out io.Writer, dropped uint64) { fmt.Fprintln(out, "dropped", dropped) }

func TestQueueWritesBeforeReturning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &gatedLog{delay: time.Millisecond}
		q := NewQueue(out, writeNotice)
		if fmt.Fprint(q, "a\n"); out.String() != "a\n" || !q.Flush() {
			t.Errorf("the log has %q", out)
		}
		out.err = errors.New("broken pipe")
		if _, err := fmt.Fprint(q, "b\n"); err != nil || q.Dropped() != 1 {
			t.Errorf("%d lines dropped: %v", q.Dropped(), err)
		}
	})
}

func TestQueueKeepsNewestLinesWhileReaderStalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const total, kept = 3000, maxQueuedBytes / 1024
		out, began := &gatedLog{gate: make(chan struct{})}, time.Now()
		q := NewQueue(out, writeNotice)
		for i := range total {
			fmt.Fprintf(q, "%01023d\n", i)
		}
		if q.Flush() || time.Since(began) != writeWait+flushStall {
			t.Errorf("blocked for %v", time.Since(began))
		}
		time.AfterFunc(time.Second, func() { close(out.gate) })
		if !q.Flush() {
			t.Fatal("the backlog was not written")
		}
		want := fmt.Appendf(nil, "%01023d\ndropped %d\n", 0, total-1-kept)
		for i := total - kept; i < total; i++ {
			want = fmt.Appendf(want, "%01023d\n", i)
		}
		if out.String() != string(want) || q.Dropped() != total-1-kept {
			t.Errorf("%d bytes written, want %d; %d lines dropped", len(out.String()), len(want), q.Dropped())
		}
	})
}

func TestFlushGivesUpOnSlowReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := NewQueue(&gatedLog{delay: time.Second}, writeNotice)
		for range 15 {
			fmt.Fprintln(q)
		}
		if began := time.Now(); q.Flush() || time.Since(began) != flushTimeout || !q.Flush() {
			t.Errorf("waited for %v", time.Since(began))
		}
	})
}

func TestLimiter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out, long := &gatedLog{}, strings.Repeat("é", 50_000)
		l := NewLimiter(slog.New(slog.NewTextHandler(out, nil)), "test", 1)
		log := l.Logger().With("with", long)
		for range 1000 {
			log.Warn(long, "err", errors.New(long))
		}
		log.Error("rare")
		time.Sleep(reportDelay + time.Millisecond)
		log.Warn("later")
		l.Report()
		lines := strings.Split(strings.TrimSpace(out.String()), "\n")
		if len(lines) != burstLines+3 || l.Suppressed() != 900 || len(lines[0]) > 4*maxValueBytes {
			t.Fatalf("%d lines of %d bytes, %d suppressed", len(lines), len(lines[0]), l.Suppressed())
		}
		for i, want := range []string{"msg=rare", `level=WARN msg="suppressed log lines" source=test count=900`, "msg=later"} {
			if !strings.Contains(lines[burstLines+i], want) {
				t.Errorf("%.200s, want %s", lines[burstLines+i], want)
			}
		}
	})
}
