package client

import (
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A lineWriter stores each line of a slog.JSONHandler, which holds its mutex meanwhile.
type lineWriter func(line []byte) error

func (store lineWriter) Write(line []byte) (int, error) { return len(line), store(line) }

// A hookedTransport calls a function before each request.
type hookedTransport struct {
	hintingTransport
	hook func()
}

func (t hookedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	t.hook()
	return t.hintingTransport.RoundTrip(r)
}

// newHookedWriter returns a Writer whose requests call hook, and a logger that fills the Writer.
func newHookedWriter(t *testing.T, f *fake, hook func(), onError func(error)) (*Writer, *slog.Logger) {
	transport := hookedTransport{hintingTransport{f}, hook}
	c, err := New(nil, Options{HTTPClient: &http.Client{Transport: transport}, Hint: func(string) {}, Ignored: func(string) {}})
	if err != nil {
		t.Fatal(err)
	}

	w := c.NewWriter(nil)
	store := func(line []byte) error {
		err := w.Write(t.Context(), BatchOp{Op: OpPut, Key: "log", Value: line})
		if err != nil {
			onError(err)
		}
		return err
	}
	return w, slog.New(slog.NewJSONHandler(lineWriter(store), nil))
}

func TestWriterDoesNotFeedOnItsRequests(t *testing.T) {
	f, _ := newFake(t)
	synctest.Test(t, func(t *testing.T) {
		var logger *slog.Logger
		w, logger := newHookedWriter(t, f, func() { logger.Info("request") }, func(err error) { t.Error(err) })
		for _, want := range []int{1, 3} { // The line of a request is sent with the next request.
			logger.Info("order")
			synctest.Sleep(time.Minute)
			if len(f.all) != want {
				t.Fatalf("got %d entries, want %d", len(f.all), want)
			}
		}
		if err := w.c.Close(); err != nil || len(f.all) != 4 {
			t.Errorf("got %d entries after Close, want 4: %v", len(f.all), err)
		}
	})
}

func TestLoggerOutrunsAWriterWhoseRequestsLog(t *testing.T) {
	f, _ := newFake(t)
	synctest.Test(t, func(t *testing.T) {
		var logger *slog.Logger
		w, logger := newHookedWriter(t, f, func() { logger.Info("request") }, func(err error) { t.Error(err) })

		var want, got []string
		for i := range 2*writerOps + 1 {
			logger.Info("order#" + strconv.Itoa(i) + "#")
			want = append(want, strconv.Itoa(i))
		}
		if err := w.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}

		for _, e := range f.all {
			if parts := strings.Split(string(e.Value), "#"); len(parts) > 1 {
				got = append(got, parts[1])
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %d lines, want %d in order", len(got), len(want))
		}
	})
}

func TestFullWriterFailsALoggerOnlyIfItsFlushStalls(t *testing.T) {
	for delay, wantFailures := range map[time.Duration]int32{time.Second: 0, time.Hour: 2} {
		f, _ := newFake(t)
		synctest.Test(t, func(t *testing.T) {
			var failures atomic.Int32
			resume := make(chan struct{})
			time.AfterFunc(delay, func() { close(resume) })
			w, logger := newHookedWriter(t, f, func() { <-resume }, func(error) { failures.Add(1) })

			const lines = writerOps + maxWaitingOps + 2
			for range lines {
				logger.Info("order")
			}
			<-resume
			if err := w.Flush(t.Context()); err != nil {
				t.Fatal(err)
			}
			if failures.Load() != wantFailures || len(f.all) != lines-int(wantFailures) {
				t.Errorf("delay %v: %d failures and %d entries", delay, failures.Load(), len(f.all))
			}
		})
	}
}

func TestFlushFromItsOwnRequestFails(t *testing.T) {
	f, _ := newFake(t)
	synctest.Test(t, func(t *testing.T) {
		var w *Writer
		var inner error
		w, logger := newHookedWriter(t, f, func() { inner = w.Flush(t.Context()) }, func(err error) { t.Error(err) })
		logger.Info("order")
		if err := w.Flush(t.Context()); err != nil || !errors.Is(inner, errFlushInRequest) {
			t.Errorf("outer flush: %v; inner flush: %v", err, inner)
		}
	})
}

// A lockingLogger stands for a logger other than log/slog. Its lock is a channel, so that synctest detects
// a deadlock.
type lockingLogger struct {
	t    *testing.T
	w    *Writer
	lock chan struct{}
}

func (l *lockingLogger) log(key string) {
	l.lock <- struct{}{}
	defer func() { <-l.lock }()
	if err := l.w.Write(l.t.Context(), BatchOp{Op: OpPut, Key: key}); err != nil {
		l.t.Error(err)
	}
}

func TestOtherLoggerOutrunsAWriterWhoseRequestsLog(t *testing.T) {
	f, _ := newFake(t)
	synctest.Test(t, func(t *testing.T) {
		logger := &lockingLogger{t: t, lock: make(chan struct{}, 1)}
		logger.w, _ = newHookedWriter(t, f, func() { logger.log("request") }, nil)

		const want = 3*writerOps + maxWaitingOps
		for range want {
			logger.log("order")
		}
		if err := logger.w.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}

		got := 0
		for _, e := range f.all {
			if e.Key == "order" {
				got++
			}
		}
		if got != want {
			t.Errorf("got %d records, want %d", got, want)
		}
	})
}

func TestWriteFailsInAnOutageOnlyIfTheWriterIsFull(t *testing.T) {
	f, _ := newFake(t)
	synctest.Test(t, func(t *testing.T) {
		var status atomic.Int32
		status.Store(http.StatusServiceUnavailable)
		w := streamingTo(t, f, func(*http.Request) int { return int(status.Load()) }).NewWriter(nil)

		added := 0
		for w.Write(t.Context(), BatchOp{Op: OpPut, Key: "a"}) == nil {
			added++
			if added == 1 {
				synctest.Sleep(time.Minute) // The first flush fails.
			}
		}

		status.Store(0)
		err := w.Flush(t.Context())
		if err != nil || added < maxWaitingOps || len(f.all) != added {
			t.Errorf("%d entries of %d operations: %v", len(f.all), added, err)
		}
	})
}

func TestSlowFlushDoesNotFailABulkLoad(t *testing.T) {
	f, _ := newFake(t)
	synctest.Test(t, func(t *testing.T) {
		w, _ := newHookedWriter(t, f, sync.OnceFunc(func() { time.Sleep(20 * time.Second) }), nil)

		const want = 2*writerOps + maxWaitingOps
		for range want {
			if err := w.Write(t.Context(), BatchOp{Op: OpPut, Key: "a"}); err != nil {
				t.Fatal(err)
			}
		}
		if err := w.Flush(t.Context()); err != nil || len(f.all) != want {
			t.Errorf("%d entries: %v", len(f.all), err)
		}
	})
}

func TestCallbackLogsIntoItsWriter(t *testing.T) {
	f, _ := newFake(t)
	synctest.Test(t, func(t *testing.T) {
		var logger *slog.Logger
		var keys []string
		w := streamingTo(t, f, func(*http.Request) int { return 0 }).NewWriter(func(o Written) error {
			keys = append(keys, o.Key)
			if o.Err != nil {
				logger.Warn("rejected")
			}
			return o.Err
		})
		logger = slog.New(slog.NewJSONHandler(lineWriter(func(line []byte) error {
			err := w.Write(t.Context(), BatchOp{Op: OpPut, Key: "log", Value: line})
			if err != nil {
				t.Error(err)
			}
			return err
		}), nil))

		if err := w.Write(t.Context(), BatchOp{Op: OpDelete, Key: "absent"}); err != nil {
			t.Fatal(err)
		}
		synctest.Sleep(time.Minute)
		logger.Info("order")

		err := w.Flush(t.Context())
		if !IsCode(err, CodeKeyNotFound) || !slices.Equal(keys, []string{"absent", "log", "log"}) {
			t.Errorf("got outcomes for %q: %v", keys, err)
		}
	})
}

func TestCallbackFlushesItsWriter(t *testing.T) {
	f, _ := newFake(t)
	synctest.Test(t, func(t *testing.T) {
		var w *Writer
		w = streamingTo(t, f, func(*http.Request) int { return 0 }).NewWriter(func(o Written) error {
			if o.Key != "first" {
				return nil
			}
			return errors.Join(w.Write(t.Context(), BatchOp{Op: OpPut, Key: "second"}), w.Flush(t.Context()))
		})

		err := errors.Join(w.Write(t.Context(), BatchOp{Op: OpPut, Key: "first"}), w.Flush(t.Context()))
		if err != nil || len(f.all) != 2 {
			t.Errorf("%d entries: %v", len(f.all), err)
		}
	})
}

func TestWriteLeavesUnprovenOperationsToFlush(t *testing.T) {
	for count, isDeferred := range map[int]bool{1: true, maxWaitingOps: false} {
		_, c := newFake(t)
		w := c.NewWriter(nil)
		w.keepOutcomes(slices.Repeat([]Written{{Key: "a", Err: &OutcomeUnknownError{Err: ErrUnproven}}}, count))

		written := w.Write(t.Context(), BatchOp{Op: OpPut, Key: "b"})
		flushed := w.Flush(t.Context())
		if errors.Is(written, ErrUnproven) == isDeferred || errors.Is(flushed, ErrUnproven) != isDeferred {
			t.Errorf("%d operations: Write failed: %v, Flush failed: %v", count, written != nil, flushed != nil)
		}
	}
}

func TestLoggingLibrariesAreRecognized(t *testing.T) {
	for name, want := range map[string]bool{
		"log/slog.(*commonHandler).handle":                   true,
		"go.uber.org/zap/zapcore.(*lockedWriteSyncer).Write": true,
		"github.com/sirupsen/logrus.(*Entry).write":          true,
		"example.com/shop/log.Load":                          false,
		"logistics.Load":                                     false,
	} {
		if got := isLoggerFunction(name); got != want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
