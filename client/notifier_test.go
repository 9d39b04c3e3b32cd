package client

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
)

// A ledgerHandler is a slog.Handler that stores and flushes its first record.
type ledgerHandler struct {
	slog.Handler
	stored chan error

	mu        sync.Mutex // held during every use of writer
	writer    *Writer
	hasStored bool
}

func (h *ledgerHandler) Handle(ctx context.Context, r slog.Record) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.hasStored {
		return nil
	}

	h.hasStored = true
	err := h.writer.Write(ctx, BatchOp{Op: OpPut, Key: "log", Value: []byte(r.Message)})
	h.stored <- errors.Join(err, h.writer.Flush(ctx))
	return nil
}

func (h *ledgerHandler) Enabled(context.Context, slog.Level) bool { return true }

// A hintingTransport adds a hint to each response. A network would hide a deadlock from synctest.
type hintingTransport struct{ server http.Handler }

func (t hintingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	w.Header().Set("X-Scribe-Hint", "advice")
	w.Header().Set("X-Scribe-Ignored", "colour")
	t.server.ServeHTTP(w, httptest.NewRequest(r.Method, r.URL.RequestURI(), r.Body))
	return w.Result(), nil
}

func TestWriterInsideItsClientsLogHandler(t *testing.T) {
	f, _ := newFake(t)
	for _, trigger := range []string{"timer", "Flush", "Close"} {
		t.Run(trigger, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				handler := &ledgerHandler{stored: make(chan error, 1)}
				warn := func(text string) { slog.New(handler).Warn(text) }
				c, err := New(nil, Options{HTTPClient: &http.Client{Transport: hintingTransport{f}}, Hint: warn, Ignored: warn})
				if err != nil {
					t.Fatal(err)
				}

				handler.writer = c.NewWriter(nil)
				handler.mu.Lock()
				err = handler.writer.Write(t.Context(), BatchOp{Op: OpPut, Key: trigger})
				if err != nil {
					t.Fatal(err)
				}

				switch trigger {
				case "Flush":
					err = handler.writer.Flush(t.Context())
				case "Close":
					err = c.Close()
				}
				handler.mu.Unlock()
				if err != nil {
					t.Fatal(err)
				}

				if err := <-handler.stored; err != nil {
					t.Error(err)
				}
			})
		})
	}
}

func TestAcceptedLossIsReportedWithoutLocks(t *testing.T) {
	for _, path := range []string{"reread", "save"} {
		lost, _, old := signedFake(t, Options{})
		restored, _, _ := signedFake(t, Options{})
		lost.grow("lost", 1)
		restored.failOver(nil, old)

		var running *Client
		warnings := 0
		o := Options{Verifiers: []string{old.Verifier()}, StateFile: filepath.Join(t.TempDir(), "state")}
		o.Hint = func(string) {
			warnings++
			if len(running.checkpoints.state.Load().turn) > 0 || !running.checkpoints.rereading.mu.TryLock() {
				t.Errorf("%s: Hint was called under a lock", path)
				return
			}
			running.checkpoints.rereading.mu.Unlock()
		}
		running = restored.client(o)
		lost.mustAccept(running)

		if err := os.Remove(o.StateFile); err != nil {
			t.Fatal(err)
		}
		if _, err := restored.client(o).AcceptLoss(t.Context()); err != nil {
			t.Fatal(err)
		}

		ca := &running.checkpoints
		if path == "reread" {
			ca.reread()
		} else if err := ca.saveState(t.Context(), running.direct(), ca.state.Load()); err != nil {
			t.Fatal(err)
		}
		if warnings != 1 {
			t.Errorf("%s: got %d warnings before the call returned, want 1", path, warnings)
		}
	}
}

func TestPendingNoticesAreLimited(t *testing.T) {
	var n notifier
	delivered := 0
	n.hold()
	for range maxPendingNotices + 1 {
		n.notify(func() { delivered++ })
	}

	n.release()
	n.notify(func() { delivered++ })
	if delivered != maxPendingNotices+1 {
		t.Errorf("delivered %d notices, want the %d pending ones and the last", delivered, maxPendingNotices)
	}
}
