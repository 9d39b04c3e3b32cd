package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/verify"
)

// stream serves /v1/stream. Like the ledger, it remembers receipts but not rejections.
func (f *fake) stream(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	for line := range bytes.Lines(body) {
		var op wireOp
		if err := json.Unmarshal(line, &op); err != nil {
			f.t.Error(err)
		}
		key, _, _ := verify.JoinBytes(op.Key, op.KeyB64)
		value, _, _ := verify.JoinBytes(op.Value, op.ValueB64)
		if f.receipts[op.Idempotency] == nil {
			if op.Op == OpDelete && f.newest(key) == nil {
				fmt.Fprintln(w, `{"status":404,"code":"key_not_found","detail":"why"}`)
				continue
			}
			e := f.append(op.Op, key, value, op.ContentType)
			e.HasValue = false
			f.receipts[op.Idempotency], _ = e.MarshalJSON()
		}
		fmt.Fprintf(w, "%s\n", f.receipts[op.Idempotency])
	}
}

// spoiling returns a client whose requests are all applied. spoil sends the nth response.
func spoiling(t *testing.T, rounds int, spoil func(n int32, w http.ResponseWriter, response []byte)) (*fake, *Client) {
	f, _ := newFake(t)
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		response := httptest.NewRecorder()
		f.ServeHTTP(response, r)
		spoil(requests.Add(1), w, response.Body.Bytes())
	}))
	t.Cleanup(server.Close)
	c, err := New([]string{server.URL}, Options{Rounds: rounds, Sleep: func(context.Context, time.Duration) error { return nil }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.CloseIdleConnections)
	return f, c
}

func TestWriterRetriesWithoutDuplicates(t *testing.T) {
	f, c := spoiling(t, 4, func(n int32, w http.ResponseWriter, response []byte) {
		w.Write([][]byte{response, response[:len(response)/2], nil, []byte(`{"status":503,"code":"not_ready","detail":"why","resume":0}`)}[n%4])
	})
	var got, want []string
	w := c.NewWriter(func(o Written) error {
		got = append(got, fmt.Sprint(o.Key, " ", o.Receipt.Seq, IsCode(o.Err, CodeKeyNotFound)))
		return nil
	})
	w.FlushInterval = -1
	// A retry of the rejected delete must not see the put that follows it.
	err := w.Write(t.Context(), BatchOp{Op: OpDelete, Key: "0"})
	want = append(want, "0 0 true")
	for i := range writerOps + 1 {
		err = errors.Join(err, w.Write(t.Context(), BatchOp{Op: OpPut, Key: strconv.Itoa(i)}))
		want = append(want, fmt.Sprint(i, i, false))
	}
	if len(got) != len(want)-1 {
		t.Errorf("%d outcomes before Flush", len(got))
	}
	if err = errors.Join(err, w.Flush(t.Context())); err != nil || !slices.Equal(got, want) || len(f.all) != writerOps+1 {
		t.Errorf("%d outcomes, %d entries: %v", len(got), len(f.all), err)
	}
}

func TestWriterOutcomeStaysUnknown(t *testing.T) {
	f, c := spoiling(t, 1, func(n int32, w http.ResponseWriter, response []byte) {
		w.WriteHeader([]int{502, 401, 200, 401}[n-1])
		w.Write(response)
	})
	w := c.NewWriter(nil)
	for i, want := range []struct{ write, fails, unknown bool }{{true, true, true}, {false, true, true}, {}, {true, true, false}} {
		if want.write {
			if err := w.Write(t.Context(), BatchOp{Op: OpPut, Key: "a"}); err != nil {
				t.Fatal(err)
			}
		}
		if err := w.Flush(t.Context()); (err != nil) != want.fails || errors.As(err, new(*OutcomeUnknownError)) != want.unknown {
			t.Errorf("flush %d: %v", i, err)
		}
	}
	if len(f.all) != 2 {
		t.Errorf("%d entries of 2 writes", len(f.all))
	}
}

func TestWriterContinuesAfterRejections(t *testing.T) {
	f, c := newFake(t)
	w, ctx := c.NewWriter(nil), t.Context()
	w.FlushInterval = -1 // the test reads the buffer
	if err := w.Write(ctx, BatchOp{Op: OpPut, Key: "a", Value: make([]byte, MaxWriterValueBytes+1)}); err == nil {
		t.Error("a value that no stream takes is added")
	}
	if err := w.Write(ctx, BatchOp{Op: OpAdd, Key: "a", Amount: big.NewInt(1)}); err == nil {
		t.Error("a Writer accepts an add")
	}
	if err := errors.Join(w.Write(ctx, BatchOp{Op: OpDelete, Key: "a"}), w.Flush(ctx)); !IsCode(err, CodeKeyNotFound) {
		t.Errorf("rejected delete: err = %v", err)
	}
	large := make([]byte, writerBytes+1)
	if err := w.Write(ctx, BatchOp{Op: OpPut, Key: "\xff", Value: large}); err != nil || w.buffer.body.Len() > 2*len(large) {
		t.Fatalf("a body of %d bytes: %v", w.buffer.body.Len(), err)
	}
	if err := w.Flush(ctx); err != nil || len(f.all) != 1 || f.all[0].Key != "\xff" || !bytes.Equal(f.all[0].Value, large) {
		t.Errorf("%d entries: %v", len(f.all), err)
	}
}

// streamingTo returns a client that calls f without a network. If reject returns a status for a
// request, it is not applied.
func streamingTo(t *testing.T, f *fake, reject func(*http.Request) int) *Client {
	return stubTransport(func(r *http.Request) (int, string, error) {
		if status := reject(r); status != 0 {
			return status, "{}", nil
		}
		response := httptest.NewRecorder()
		f.stream(response, r)
		return response.Code, response.Body.String(), nil
	}).client(t, "http://node")
}

func TestWriterFlushesInTheBackground(t *testing.T) {
	f, _ := newFake(t)
	synctest.Test(t, func(t *testing.T) {
		var status atomic.Int32
		c := streamingTo(t, f, func(*http.Request) int { return int(status.Load()) })
		w, put := c.NewWriter(nil), BatchOp{Op: OpPut, Key: "a"}
		writeAndWait := func(op BatchOp, entries int) {
			t.Helper()
			ctx, cancel := context.WithCancel(t.Context())
			err := w.Write(ctx, op)
			cancel()
			time.Sleep(time.Second)
			if synctest.Wait(); err != nil || len(f.all) != entries {
				t.Fatalf("%d entries, want %d: %v", len(f.all), entries, err)
			}
		}
		writeAndWait(put, 1)
		writeAndWait(BatchOp{Op: OpDelete, Key: "absent"}, 1)
		if closed, written := c.Close(), w.Write(t.Context(), put); !IsCode(closed, CodeKeyNotFound) || !IsCode(written, CodeKeyNotFound) {
			t.Errorf("after a rejection, Close returns %v, and Write %v", closed, written)
		}
		status.Store(http.StatusForbidden)
		writeAndWait(put, 1)
		if c.Close() == nil || w.Flush(t.Context()) == nil {
			t.Error("a failed background flush is not reported")
		}
		status.Store(0)
		if err := c.Close(); err != nil || len(f.all) != 1 {
			t.Errorf("Close sent an operation whose failure was reported: %v", err)
		}
		writeAndWait(put, 3)
		w.FlushInterval = -1
		writeAndWait(put, 3)
		if err := c.Close(); err != nil || len(f.all) != 4 {
			t.Errorf("%d entries after Close: %v", len(f.all), err)
		}
	})
}

func TestWriterRejectsWritesToAClosedLedger(t *testing.T) {
	f, _ := newFake(t)
	c := streamingTo(t, f, func(*http.Request) int { return 0 })
	c.opts.OnClose = func() error { return nil }
	w, put := c.NewWriter(nil), BatchOp{Op: OpPut, Key: "a"}
	if err := errors.Join(w.Write(t.Context(), put), c.Close()); err != nil || len(f.all) != 1 {
		t.Fatalf("%d entries after Close: %v", len(f.all), err)
	}
	if err := w.Write(t.Context(), put); !errors.Is(err, ErrClosed) {
		t.Errorf("Write after Close returns %v", err)
	}
}

func TestWriterShrinksRequests(t *testing.T) {
	f, _ := newFake(t)
	small := 0
	c := streamingTo(t, f, func(r *http.Request) int {
		if r.ContentLength > 1000 {
			return http.StatusRequestEntityTooLarge
		} else if small++; small == 2 {
			return http.StatusForbidden
		}
		return 0
	})
	var got, want []string
	w := c.NewWriter(func(o Written) error {
		got = append(got, fmt.Sprintf("%s %T", o.Key, o.Err))
		return nil
	})
	w.FlushInterval = -1
	for i := range 50 {
		op, outcome := BatchOp{Op: OpPut, Key: strconv.Itoa(i)}, " <nil>"
		if i == 30 {
			op.Value, outcome = make([]byte, 1000), " *client.Error"
		}
		want = append(want, op.Key+outcome)
		if err := w.Write(t.Context(), op); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Flush(t.Context()); err == nil || len(got) == 0 || len(got) != len(f.all) {
		t.Errorf("a flush that fails halfway has %d outcomes for %d entries: %v", len(got), len(f.all), err)
	}
	if err := w.Flush(t.Context()); err != nil || !slices.Equal(got, want) || len(f.all) != 49 {
		t.Errorf("%d entries, outcomes %q: %v", len(f.all), got, err)
	}
}
