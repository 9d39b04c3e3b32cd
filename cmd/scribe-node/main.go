// Command scribe-node runs one node of a Scribe Ledger, or a read-only server for an archive.
//
// It loads the configuration, binds the HTTP and raft ports, joins or bootstraps a cluster if the
// data directory is new, and opens the node (serve.go). The HTTP port is served throughout: while
// the node is not open, a placeholder backend reports why. The node is reopened within the same
// process after a failover, a failback or a rebuild.
//
// The exit status is 0 after a clean shutdown, 1 if startup is rejected or the node fails, and 2 if
// the configuration is invalid.
//
// Under systemd, the process reports startup, status, liveness and shutdown with sd_notify(3).
// READY=1 does not mean that the node is serving: the first node of a cluster waits for the others,
// which must not block an operator who starts them one at a time. READY=1 is therefore sent when
// the node is ready, or after a few seconds if it is not. The status line shows which case applies.
// The watchdog is fed unless a loop is stuck in one step. A loop that is waiting for work, a leader
// or disk space is not in a step.
package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/scribe-ledger/scribe/internal/base/diag"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/config"
)

const (
	exitFailed        = 1
	exitConfiguration = 2
)

func main() {
	offerProfiles()
	os.Exit(run(os.Args[1:], os.Environ(), os.Stdout, os.Stderr))
}

// run is main with its arguments, environment and output passed in.
func run(args, environ []string, stdout, stderr io.Writer) int {
	c, err := config.Load(args, environ, config.ReadFile)
	if err != nil {
		fmt.Fprintln(stderr, "scribe-node:", access.Redact(err.Error()))
		return exitConfiguration
	}
	if !c.Node.CoreDumps { // before any key is read
		if err := disableCoreDumps(); err != nil {
			fmt.Fprintf(stderr, "scribe-node: cannot disable core dumps, which would contain keys: %v; set node.core_dumps to allow them\n", err)
			return exitFailed
		}
	}
	switch c.Mode {
	case config.ShowHelp:
		fmt.Fprint(stdout, config.Usage())
		return 0
	case config.ShowVersion:
		fmt.Fprintln(stdout, "scribe-node", diag.ReadBuildInfo())
		return 0
	case config.PrintConfig:
		for _, s := range c.Settings {
			fmt.Fprintln(stdout, s)
		}
		return 0
	case config.AskHealth, config.AskReady, config.AskLive, config.AwaitStoppable:
		return runHealth(c, environ, stdout, stderr)
	case config.CheckConfig:
		_, tracingErr := readTracingSettings(c)
		if err := cmp.Or(checkConfig(c), tracingErr); err != nil {
			fmt.Fprintln(stderr, "scribe-node:", access.Redact(err.Error()))
			return exitConfiguration
		}
		for _, warning := range []string{c.MemoryWarning(), c.Tier.EndpointWarning(), c.KeyStore().EndpointWarning()} {
			if warning != "" {
				fmt.Fprintln(stderr, "scribe-node: warning:", warning)
			}
		}
		fmt.Fprintln(stdout, "configuration is good")
		return 0
	}
	// If the log collector exits, lose log lines instead of the process.
	signal.Ignore(syscall.SIGPIPE)
	run := serveNode
	if c.Archive.ReadOnly {
		run = serveArchive
	}
	queued := newLogQueue(c.Log, stderr)
	defer queued.Flush()
	if err := run(c, queued); err != nil {
		fmt.Fprintln(queued, "scribe-node:", access.Redact(err.Error()))
		if errors.As(err, new(*config.Error)) {
			return exitConfiguration
		}
		return exitFailed
	}
	return 0
}

// version returns the module version, for the log and the API.
func version() string { return diag.ReadBuildInfo().Version }
