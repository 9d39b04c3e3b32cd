package api

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// maxRSS is the memory limit for a node with default settings under any load here. It is roughly
// the sum of the request budget (256 MiB), the memtables and the block cache.
const maxRSS = 600 << 20

// TestMemory writes many memtables' worth of data over many connections, reads it back through
// every route and checks the node's memory.
func TestMemory(t *testing.T) {
	if e2e.RaceEnabled {
		t.Log("the race detector adds memory overhead; checking only for races, with little data")
	}
	const clients, size = 16, 1 << 20
	values := 256
	if testing.Short() {
		values = 64
	}
	if e2e.RaceEnabled {
		values = 32
	}
	s := e2e.Start(t, e2e.Options{})
	// Values share one random body and differ in their first bytes, to keep the test cheap.
	body := e2e.Noise(size, "memory")
	value := func(i int) []byte { return append([]byte(fmt.Sprintf("%08d", i)), body[8:]...) }
	each := func(do func(c *http.Client, i int)) {
		t.Helper()
		c := e2e.PlainClient()
		defer c.CloseIdleConnections()
		var running sync.WaitGroup
		for id := range clients {
			running.Go(func() {
				for i := id; i < values && !t.Failed(); i += clients {
					do(c, i)
				}
			})
		}
		running.Wait()
		if t.Failed() {
			t.FailNow()
		}
	}
	flat := func(doing string) {
		t.Helper()
		peak := s.RSS("VmHWM")
		// The log is memory-mapped, so its pages count as resident although they are reclaimable.
		file := s.RSS("RssFile")
		t.Logf("after %s: %d MiB resident at most, %d MiB now, of them %d MiB of files", doing, peak>>20, s.RSS("VmRSS")>>20, file>>20)
		if anonymous := s.RSS("RssAnon"); anonymous > maxRSS && !e2e.RaceEnabled {
			t.Errorf("after %s: %d MiB of memory", doing, anonymous>>20)
		}
		if peak > maxRSS+256<<20 && !e2e.RaceEnabled {
			t.Errorf("after %s: %d MiB resident at most", doing, peak>>20)
		}
	}
	each(func(c *http.Client, i int) {
		e2e.Eventually(t, func() string {
			a, err := s.Try(c, "PUT", fmt.Sprintf("/v1/kv/m/%05d", i), value(i))
			if err != nil {
				t.Error(err)
			} else if a.Status == 503 {
				return string(a.Body) // not applied, because the flusher is behind
			} else if a.Status != 201 {
				t.Errorf("%s: status %d: %s", a.What, a.Status, a.Body)
			}
			return ""
		})
	})
	flat("writing")
	each(func(c *http.Client, i int) {
		a, err := s.Try(c, "GET", fmt.Sprintf("/v1/kv/m/%05d", i), nil)
		if err != nil || a.Status != 200 || !bytes.Equal(a.Body, value(i)) {
			t.Errorf("value %d: %v, %+v", i, err, a)
		}
	})
	flat("reading")
	// Stream the whole ledger several times concurrently.
	var streams sync.WaitGroup
	for _, path := range []string{"/v1/range", "/v1/range?reverse=1", "/v1/entries"} {
		streams.Go(func() {
			if n := countLines(t, s, path); n < values {
				t.Errorf("%s: %d lines of %d values", path, n, values)
			}
		})
	}
	streams.Wait()
	flat("streaming")
	pages := 0
	for path := "/v1/range?limit=10000"; ; pages++ {
		l := s.List(path)
		if l.Next == "" {
			break
		}
		path = "/v1/range?limit=10000&cursor=" + l.Next
	}
	if pages < 2 {
		t.Errorf("%d MiB in %d pages", values, pages)
	}
	flat("paging")
}

// countLines counts the lines of an NDJSON response without retaining them.
func countLines(t *testing.T, s *e2e.Process, path string) (n int) {
	req, err := http.NewRequest("GET", s.URL(path), nil)
	if err != nil {
		t.Error(err)
		return 0
	}
	req.Header.Set("Accept", "application/x-ndjson")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Error(err)
		return 0
	}
	defer resp.Body.Close()
	lines := bufio.NewReaderSize(resp.Body, 4<<20)
	for {
		line, err := lines.ReadSlice('\n')
		if err == io.EOF {
			return n
		}
		if err != nil || len(line) < 100 || line[0] != '{' {
			t.Errorf("%s, line %d: %v", path, n, err)
			return n
		}
		if n == 0 && !json.Valid(line) {
			t.Errorf("%s: the first line is not valid JSON", path)
		}
		n++
	}
}
