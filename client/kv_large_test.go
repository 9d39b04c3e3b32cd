package client

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"
)

// clientFor returns a client that is served by one handler.
func clientFor(t *testing.T, h http.HandlerFunc) *Client {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	c, err := New([]string{server.URL}, Options{MinBackoff: time.Microsecond})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.CloseIdleConnections)
	return c
}

func TestPutReaderRepeatsOnlyWholeValues(t *testing.T) {
	f, plain := newFake(t)
	var attempts atomic.Int32
	c := clientFor(t, func(w http.ResponseWriter, r *http.Request) {
		if attempts.Add(1)%2 == 1 {
			io.Copy(io.Discard, r.Body)
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		f.ServeHTTP(w, r)
	})
	file := strings.NewReader("head,value")
	file.Seek(5, io.SeekStart)
	if _, err := c.PutReader(t.Context(), "k", file, PutOptions{}); err != nil {
		t.Fatal(err)
	}
	_, err := c.PutReader(t.Context(), "k", iotest.HalfReader(strings.NewReader("a pipe")), PutOptions{})
	if !errors.As(err, new(*OutcomeUnknownError)) || attempts.Load() != 3 {
		t.Errorf("after %d attempts: %v", attempts.Load(), err)
	}
	if v, err := plain.Get(t.Context(), "k", GetOptions{}); err != nil || string(v.Data) != "value" {
		t.Errorf("%v, %v", v, err)
	}
}

func TestFailingReaderCompletesNoRequest(t *testing.T) {
	c := clientFor(t, func(w http.ResponseWriter, r *http.Request) {
		if b, err := io.ReadAll(r.Body); err == nil {
			t.Errorf("%q arrives as a whole value", b)
		}
	})
	broken := errors.New("broken")
	_, err := c.PutReader(t.Context(), "k", io.MultiReader(strings.NewReader("half"), iotest.ErrReader(broken)), PutOptions{})
	if !errors.Is(err, broken) || errors.As(err, new(*OutcomeUnknownError)) {
		t.Error(err)
	}
}

func TestGetReaderStreamsAndChecks(t *testing.T) {
	f, plain := newFake(t)
	f.add(OpPut, "k", "headtail", "")
	if _, err := plain.GetReader(t.Context(), "other", GetOptions{}); !IsCode(err, CodeKeyNotFound) {
		t.Error(err)
	}
	tails := make(chan string, 1)
	defer close(tails)
	c := clientFor(t, func(w http.ResponseWriter, r *http.Request) {
		honest := httptest.NewRecorder()
		f.ServeHTTP(honest, r)
		for name, values := range honest.Header() {
			w.Header()[name] = values
		}
		w.Header().Set("Content-Length", "8")
		io.WriteString(w, "head")
		w.(http.Flusher).Flush()
		io.WriteString(w, <-tails)
	})
	for _, tail := range []string{"tail", "fail", "ta"} {
		r, err := c.GetReader(t.Context(), "k", GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		half := make([]byte, 4)
		if _, err := io.ReadFull(r, half); err != nil || r.Size != 8 { // before the server has sent the rest
			t.Fatal(r.Size, err)
		}
		tails <- tail
		if _, err = io.ReadFull(r, half); (err == nil) != (tail == "tail") || errors.As(err, new(*ProtocolError)) != (tail == "fail") {
			t.Errorf("%s: %v", tail, err)
		}
		r.Close()
	}
}
