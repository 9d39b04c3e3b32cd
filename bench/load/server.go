package main

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// A server is a process under measurement.
type server struct {
	name, url string
	ledger    bool   // stores what it receives
	program   string // node binary; empty means -node
	followed  bool   // a follower reads during the load
	pid       int
}

// barePair returns the bare handler and a node.
func barePair(dir string) (reference, node *server, stop func(), err error) {
	if *bareBin == "" {
		*bareBin = filepath.Join(dir, "bare")
		if err := command("go", "build", "-o", *bareBin, "./bench/bare"); err != nil {
			return nil, nil, nil, err
		}
	}
	reference = &server{name: "bare", url: "http://127.0.0.1:18099"}
	node = &server{name: "scribe", url: "http://127.0.0.1:18001", ledger: true}
	stop, err = startBoth(
		func() (func(), error) { return reference.start("/v1/kv/x", *bareBin, "--listen", "127.0.0.1:18099") },
		func() (func(), error) { return node.startNode(filepath.Join(dir, "data")) })
	return reference, node, stop, err
}

func startBoth(first, second func() (func(), error)) (stop func(), err error) {
	stopFirst, err := first()
	if err != nil {
		return nil, err
	}
	stopSecond, err := second()
	if err != nil {
		stopFirst()
		return nil, err
	}
	return func() { stopSecond(); stopFirst() }, nil
}

func (s *server) startNode(data string, args ...string) (stop func(), err error) {
	_, addr, _ := strings.Cut(s.url, "://")
	return s.start("/readyz", cmp.Or(s.program, *nodeBin), append([]string{"--listen", addr, "--data-dir", data, "--log-level", "warn"}, args...)...)
}

// start runs a server and waits until it responds at a path.
func (s *server) start(path, program string, args ...string) (stop func(), err error) {
	cmd := exec.Command(program, args...)
	cmd.Stderr = os.Stderr
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	s.pid = cmd.Process.Pid
	stop = func() {
		cmd.Process.Signal(os.Interrupt)
		cmd.Wait()
	}
	deadline := time.Now().Add(20 * time.Second)
	for time.Now().Before(deadline) {
		if resp, err := http.Get(s.url + path); err == nil {
			resp.Body.Close()
			if resp.StatusCode == http.StatusOK {
				return stop, nil
			}
		}
		time.Sleep(10 * time.Millisecond)
	}
	stop()
	return nil, fmt.Errorf("%s did not answer at %s%s", program, s.url, path)
}

// fill puts every key once, in batches.
func (s *server) fill() error {
	value := strings.Repeat("v", 256)
	number := func(i int) int { return i }
	if *verify { // A proof reads the leaves of adjacent seqs, which sorted keys would keep together.
		order := rand.New(rand.NewPCG(1, 1)).Perm(*keys)
		number = func(i int) int { return order[i] }
	}
	for from := 0; from < *keys; from += 1000 {
		var b bytes.Buffer
		b.WriteString(`{"ops":[`)
		for i := from; i < min(from+1000, *keys); i++ {
			if i > from {
				b.WriteByte(',')
			}
			fmt.Fprintf(&b, `{"op":"put","key":"key-%012d","value":%q}`, number(i), value)
		}
		b.WriteString(`]}`)
		if err := s.post("/v1/batch", "application/json", &b, http.StatusCreated); err != nil {
			return err
		}
	}
	return nil
}

func (s *server) post(path, contentType string, body io.Reader, want int) error {
	r, err := http.NewRequest(http.MethodPost, s.url+path, body)
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", contentType)
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != want {
		return fmt.Errorf("%s%s: %s", s.url, path, resp.Status)
	}
	return nil
}

func command(program string, args ...string) error {
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w: %s", program, strings.Join(args, " "), err, out)
	}
	return nil
}
