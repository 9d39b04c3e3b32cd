package httpserver

import (
	"net/http"
	"sync"
	"testing"
)

func TestSetFieldMergesWithTheHeaderMap(t *testing.T) {
	w := &response{header: http.Header{}}
	pool := &sync.Pool{New: func() any { return new([]byte) }}
	w.SetField("Left-Over", "from the previous response")
	w.reset(&http.Request{}, pool)
	w.SetField("C", "replaced")
	w.SetField("A", "field")
	w.SetField("C", "field")
	w.SetField("Content-Type", "omitted from a 304")
	w.header["B"], w.header["C"], w.header["D"] = []string{"2", "1"}, []string{"map", "map"}, nil
	w.WriteHeader(http.StatusNotModified)
	if want := "HTTP/1.1 304 Not Modified\r\nA: field\r\nB: 2\r\nB: 1\r\nC: field\r\n"; string(w.out) != want {
		t.Fatalf("got %q, want %q", w.out, want)
	}
}
