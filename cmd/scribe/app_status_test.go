package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestSlowCommandsShowStatus holds each command's last request until the status line has been updated.
func TestSlowCommandsShowStatus(t *testing.T) {
	lastResponses := map[string]string{"seal": `{"segments":[]}`, "compact": `{"segments":[]}`,
		"tier": `{"published":0}`, "scrub": `{"segments":0}`, "close": `{"erased":0,"plaintext":{"count":0}}`}
	for args, want := range map[string]string{
		"seal":                    "scribe seal: running (",
		"tier":                    "scribe tier: 2.0 KiB left to upload (",
		"compact":                 "scribe compact: the ledger has 7 segments (",
		"scrub":                   "scribe scrub: read 3.0 KiB (",
		"tenant close shop --yes": "scribe tenant close: erased 500 subjects (",
	} {
		ticks := make(chan time.Time)
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path == "/metrics/prometheus":
				fmt.Fprint(w, "#\nscribe_ledger_segments 7\nscribe_ledger_tier_bytes{tier=\"local\"} 2048\nscribe_scrub_pass_bytes 3072\n")
			case r.Method == http.MethodGet:
				fmt.Fprint(w, `{"name":"shop","prefixes":["shop/"]}`)
			case strings.HasSuffix(r.RequestURI, "/close"):
				fmt.Fprint(w, `{"erased":500,"plaintext":{"count":0},"next":"more"}`)
			default:
				ticks <- time.Now()
				ticks <- time.Now() // is received once the first update is complete
				fmt.Fprint(w, lastResponses[path.Base(r.URL.Path)])
			}
		}))
		var stdout, stderr bytes.Buffer
		a := newApp(&environment{stdin: strings.NewReader(""), stderr: &stderr, fs: vfs.NewMem(), statusTicks: ticks,
			getenv: func(string) string { return "" }, isTerminal: func(f any) bool { return f == any(&stderr) }}, &stdout, "")
		code := a.run(t.Context(), append(strings.Fields(args), "--endpoint", server.URL))
		server.Close()
		isErased := strings.HasSuffix(stderr.String(), " \r")
		if code != exitOK || !strings.Contains(stderr.String(), want) || !isErased || strings.Contains(stdout.String(), "\r") {
			t.Errorf("%s: exit %d, standard output %q, standard error %q", args, code, &stdout, &stderr)
		}
	}
}

func TestStatusLineNeedsTerminalAndText(t *testing.T) {
	for args, isTerminal := range map[string]bool{"version": false, "version --json": true} {
		a := newApp(&environment{stderr: io.Discard, statusTicks: make(chan time.Time),
			getenv: func(string) string { return "" }, isTerminal: func(any) bool { return isTerminal }}, io.Discard, "")
		if a.run(t.Context(), strings.Fields(args)) != exitOK || a.out.status.terminal != nil {
			t.Errorf("%s fails or has a status line", args)
		}
	}
}

func TestStatusLineGivesWay(t *testing.T) {
	var screen bytes.Buffer
	var line *statusLine
	attach := func(stdout io.Writer) (*environment, *printer) {
		keyboard := strings.NewReader("y\n")
		a := newApp(&environment{stdin: keyboard, stderr: &screen,
			isTerminal: func(f any) bool { return f == any(&screen) || f == any(keyboard) }}, stdout, "")
		line = &a.out.status
		line.attach(a.env, a.out)
		return a.env, a.out
	}
	wantAfterUpdate := func(what, want string) {
		t.Helper()
		line.draw("ab")
		if screen.String() != want {
			t.Errorf("%s: the terminal gets %q, want %q", what, &screen, want)
		}
		screen.Reset()
	}

	env, out := attach(&screen)
	wantAfterUpdate("silence", "\rab")
	fmt.Fprintln(out.stdout, "result")
	wantAfterUpdate("output", "\r  \rresult\n")
	fmt.Fprint(out.stdout, "Continue? ")
	wantAfterUpdate("prompt", "Continue? ")
	wantAfterUpdate("unanswered prompt", "")
	_, err := io.ReadAll(env.stdin)
	testkit.NoError(t, err)
	wantAfterUpdate("answered prompt", "\rab")

	move, end := out.startProgress("checking")
	move(1, 2)
	screen.Reset()
	wantAfterUpdate("bar", "")
	wantAfterUpdate("stalled bar", "")
	end()
	screen.Reset()
	wantAfterUpdate("finished bar", "")
	wantAfterUpdate("silence after a bar", "\rab")

	_, out = attach(new(bytes.Buffer))
	wantAfterUpdate("unused pipe", "\rab")
	fmt.Fprintln(out.stdout, "result")
	wantAfterUpdate("output to a pipe", "\r  \r")
	wantAfterUpdate("silence after output to a pipe", "")

	file, err := os.Create(filepath.Join(t.TempDir(), "out"))
	testkit.NoError(t, err)
	defer file.Close()
	_, out = attach(file)
	fmt.Fprintln(out.stdout, "result")
	wantAfterUpdate("output to a file", "\rab")
	if got := line.describeProgress(context.Background()); got != "wrote 7 B" {
		t.Errorf("output to a file is described as %q", got)
	}
}
