package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// Every command is in one of these two tables.
var (
	// endlessCommands run until they are stopped. Each has the start of its notice of dropped lines.
	endlessCommands = map[string]string{
		"gateway":                  `{"time":`,
		"forward":                  `{"time":`,
		"watch":                    "scribe: warning: dropped log lines",
		"holds/expire --follow=1m": "scribe: warning: dropped log lines",
		"audit --follow=1m":        "scribe: warning: dropped log lines",
	}
	// finiteCommands end by themselves.
	finiteCommands = strings.Fields(`
	add audit audit/keygen backup batch bench books certs certs/ca certs/client certs/node certs/operator checkpoint
	compact context context/add context/list context/remove context/use debug del demote disaster disaster/declare-lost
	disaster/done doctor entries erase evidence export fsck get history import index index/add index/drop index/list
	index/query index/rebuild index/status inspect join key key/add key/list key/new key/recover key/revoke key/rotate
	leave login logout members outcome pay promote put range readers reconcile recover region region/failback
	region/failover region/tail restore scrub seal signing signing/keygen signing/rotate statement status store
	store/take sweep subject subject/backup subject/hold subject/list subject/plaintext subject/receipt subject/record-loss
	subject/records subject/release subject/restore subject/rotate-master subject/show tamper-demo tenant tenant/close
	tenant/create tenant/expire tenant/hold tenant/list tenant/release tenant/resume-expiry tenant/retention
	tenant/show tier tier/copy tier/evict tier/status transfer trust trust/accept-loss trust/forget trust/show upgrade
	upgrade/confirm verify version
	accounts accounts/close accounts/drop accounts/freeze accounts/limit accounts/set accounts/show accounts/unfreeze
	holds holds/capture holds/expire holds/increase holds/list holds/reserve holds/void
	init init/member init/rehearsal`)
)

func newLoggingApp(stdout, stderr io.Writer) *app {
	env := &environment{stderr: stderr, log: &stderrLog{}, getenv: func(string) string { return "" },
		isTerminal: func(any) bool { return false }}
	return newApp(env, stdout, "")
}

// prepareLine does what cobra does before it runs a command line.
func prepareLine(t *testing.T, a *app, words []string) {
	t.Helper()
	cmd, args, err := a.newRootCommand().Find(words)
	testkit.NoError(t, err)
	testkit.NoError(t, cmd.ParseFlags(args))
	owner := cmd
	for owner.PersistentPreRunE == nil {
		owner = owner.Parent()
	}
	testkit.NoError(t, owner.PersistentPreRunE(cmd, nil))
}

func TestEveryCommandHasLogPolicy(t *testing.T) {
	var visit func(parent *cobra.Command, prefix string)
	visit = func(parent *cobra.Command, prefix string) {
		for _, cmd := range parent.Commands() {
			name := prefix + cmd.Name()
			if name == "help" || name == "completion" {
				continue // They are cobra's.
			}
			if endlessCommands[name] == "" && !slices.Contains(finiteCommands, name) {
				t.Errorf("add %s to finiteCommands, or annotate it with logFormatKey and add it to endlessCommands", name)
			}
			if cmd.Flags().Lookup("follow") != nil && endlessCommands[name+" --follow=1m"] == "" {
				t.Errorf("add %s --follow to endlessCommands", name)
			}
			visit(cmd, name+"/")
		}
	}
	visit(newLoggingApp(io.Discard, io.Discard).newRootCommand(), "")
}

func TestFiniteCommandsDropNoMessage(t *testing.T) {
	for _, name := range finiteCommands {
		a := newLoggingApp(io.Discard, io.Discard)
		prepareLine(t, a, strings.Split(name, "/"))
		if a.env.stderr != io.Discard {
			t.Errorf("%s queues its standard error", name)
		}
	}
}

// A stalledWriter blocks until resume is closed.
type stalledWriter struct {
	resume chan struct{}
	text   strings.Builder
}

func (w *stalledWriter) Write(p []byte) (int, error) {
	<-w.resume
	return w.text.Write(p)
}

func TestEndlessCommandsOutlastStalledLog(t *testing.T) {
	for line, notice := range endlessCommands {
		t.Run(line, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				stderr := &stalledWriter{resume: make(chan struct{})}
				a := newLoggingApp(io.Discard, stderr)
				var libraries io.Writer
				a.env.log.redirectLibraries = func(w io.Writer) { libraries = w }
				prepareLine(t, a, strings.Fields(strings.ReplaceAll(line, "/", " ")))
				if a.out.stdout != io.Discard {
					t.Error("standard output is queued")
				}

				// A blocked write fails the test as a deadlock.
				for _, w := range []io.Writer{a.env.stderr, a.out.stderr, libraries} {
					fmt.Fprintln(w, strings.Repeat("x", 1<<20))
				}
				fmt.Fprintln(a.env.stderr, "last")
				a.env.log.flush(nil)
				close(stderr.resume)
				a.env.log.flush(nil)

				_, rest, _ := strings.Cut(stderr.text.String(), "\n")
				if !strings.HasPrefix(rest, notice) || !strings.HasSuffix(rest, "last\n") || a.env.log.countDropped() != 2 {
					t.Errorf("dropped %d lines, and then wrote %.200q", a.env.log.countDropped(), rest)
				}
			})
		})
	}
}
