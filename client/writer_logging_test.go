package client

import (
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strconv"
	"strings"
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
