package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestParseRows(t *testing.T) {
	got, err := parseRows("put,get@1,raft", "3,5")
	if want := []row{{name: "put", members: 3}, {name: "get", members: 1}, {name: "raft"}, {name: "put", members: 5}}; !slices.Equal(got, want) {
		t.Fatalf("%v, %v", got, err)
	}
	for _, wrong := range []string{"", "post", "put@0", "put@x"} {
		if _, err := parseRows(wrong, "3"); err == nil {
			t.Errorf("%q was taken", wrong)
		}
	}
}

// Two responses arrive byte by byte. The second is an error or is for another key.
func TestResponsesAreChecked(t *testing.T) {
	w := newWork(load{}, 0)
	value := fmt.Sprintf("$256\r\n%s\r\n", w.appendValue(nil, 0))
	receipts := strings.Repeat(fmt.Sprintf("{\"seq\":1,\"key\":%q}\n", appendKey(nil, 0)), 2)
	for responses, p := range map[string]protocol{
		"+OK\r\n-ERR\r\n": dialRESP(load{kind: put}, ""),
		value + value:     dialRESP(load{kind: get}, ""),
		value + "$-1\r\n": dialRESP(load{kind: get}, ""),
		fmt.Sprintf("HTTP/1.1 200 OK\r\n\r\n5\r\n%s\r\n%x\r\n%s\r\n", receipts[:5], len(receipts)-5, receipts[5:]): &writeStream{},
	} {
		p.request(p.request(nil, 0, 0, w), 1, 1, w)
		var right []bool
		for from, to := 0, 0; to <= len(responses); to++ {
			took, _, err := p.consume([]byte(responses[from:to]), nil, func(_ int, reason string) { right = append(right, reason == "") })
			if from += took; err != nil {
				t.Fatal(err)
			}
		}
		if !slices.Equal(right, []bool{true, false}) {
			t.Errorf("%q: %v", responses, right)
		}
	}
}

// The server stalls until the window ends. All requests that were due must count, with their wait.
func TestOpenLoopCountsAStall(t *testing.T) {
	s := &store{values: make(map[string][]byte)}
	s.mu.Lock()
	edges := 0
	got, err := lean{dial: dialHTTP1}.run(load{kind: put, addrs: []string{serveHTTP(t, s)}, conns: 2, keys: 10, rate: 1000,
		measured: 100 * time.Millisecond, edge: func() {
			if edges++; edges == 2 {
				s.mu.Unlock()
			}
		}})
	if err != nil || got.ops != 100 || got.p50 < 50*time.Millisecond {
		t.Fatalf("%+v, %v", got, err)
	}
}

func TestDocsKeepWhatIsNotMarked(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "benchmarks.md")
	if err := os.WriteFile(file, []byte("above\n"+beginMark+"outdated\n"+endMark+"\nbelow"), 0o600); err != nil {
		t.Fatal(err)
	}
	var samples []sample
	for driver, ops := range map[string]int{"scribe": 200, "etcd": 100, "redis": 400} {
		samples = append(samples, sample{outcome: outcome{ops: ops, elapsed: time.Second}, row: row{name: "put", members: 1}, driver: driver})
	}
	err := writeDocs(dir, "", samples)
	page, _ := os.ReadFile(file)
	want := regexp.MustCompile(`(?s)^above\n.*2\.00\*\* × etcd<br>\*\*0\.50\*\* × Redis \|.*\nbelow$`)
	if err != nil || !want.Match(page) || bytes.Contains(page, []byte("outdated")) {
		t.Fatalf("%s, %v", page, err)
	}
	for i := range samples {
		samples[i].row.name = "tls-put"
	}
	err = writeDocs(dir, "", samples)
	page, _ = os.ReadFile(file)
	svg, _ := os.ReadFile(filepath.Join(dir, chartFile))
	want = regexp.MustCompile(`(?s)PUT, TLS and authentication, 1 node.*2\.00.*PUT, 1 node.*2\.00`)
	if err != nil || !want.Match(page) || !want.Match(svg) {
		t.Fatalf("a partial run did not keep the other rows: %s, %s, %v", page, svg, err)
	}
	samples[0].errors = 1
	if writeDocs(dir, "", samples) == nil {
		t.Fatal("a run with a failed request was written")
	}
}
