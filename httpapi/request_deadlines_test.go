package httpapi

import (
	"bufio"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// TestStalledReaderOnReusedConnection checks that the second response on a connection also has a
// write deadline.
func TestStalledReaderOnReusedConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel()
		m.put("a", strings.Repeat("x", 1<<20))
		api := New(Options{Backend: serving(m)})
		server, listener := api.Server(), make(pipeListener)
		go server.Serve(listener)
		defer server.Close()
		conn, _ := listener.dial(t.Context(), "", "")
		fmt.Fprint(conn, "HEAD /v1/kv/a HTTP/1.1\r\nHost: x\r\n\r\n")
		if _, err := http.ReadResponse(bufio.NewReader(conn), nil); err != nil {
			t.Fatal(err)
		}
		fmt.Fprint(conn, "GET /v1/range HTTP/1.1\r\nHost: x\r\n\r\n")
		<-time.After(time.Minute)
		if open, held := api.inFlight.Load(), api.budget.Held(); open != 0 || held != 0 {
			t.Errorf("%d requests hold %d bytes", open, held)
		}
	})
}
