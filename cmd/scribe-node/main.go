// Command scribe-node runs one node of a Scribe Ledger.
//
// Exit codes: 0 after a clean end, 1 for a start that is refused or a node that failed, 2 for a configuration that is
// wrong.
//
// # Systemd
//
// This part tells systemd how the process is, as sd_notify(3) describes: started, its status, alive, and stopping.
//
// "Started" does not mean that the node serves. The first node of a cluster waits for the others, and whoever starts the nodes one
// after another must not wait with it. So a start ends when the node is ready or after a few seconds, and the status tells which.
//
// The watchdog is fed unless a loop stays in one step. A loop that waits for work, a leader or disk space is in no step.
//
// Start begins two goroutines, so that a slow status cannot starve the watchdog. Stop ends them.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/scribe-ledger/scribe/internal/base/diag"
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

// run is main with its surroundings handed in.
func run(args, environ []string, stdout, stderr io.Writer) int {
	c, err := config.Load(args, environ, os.ReadFile)
	if err != nil {
		fmt.Fprintln(stderr, "scribe-node:", err)
		return exitConfiguration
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
	case config.AskHealth, config.AskReady, config.AskLive:
		return health(c, environ, stdout, stderr)
	case config.CheckConfig:
		if err := checkConfig(c); err != nil {
			fmt.Fprintln(stderr, "scribe-node:", err)
			return exitConfiguration
		}
		if warning := c.MemoryWarning(); warning != "" {
			fmt.Fprintln(stderr, "scribe-node: warning:", warning)
		}
		fmt.Fprintln(stdout, "configuration is good")
		return 0
	}
	// A collector of the log that has gone costs lines, and not the process.
	signal.Ignore(syscall.SIGPIPE)
	run := serve
	if c.Archive.ReadOnly {
		run = serveArchive
	}
	if err := run(c, stderr); err != nil {
		fmt.Fprintln(stderr, "scribe-node:", err)
		var wrong *config.Error
		if errors.As(err, &wrong) {
			return exitConfiguration
		}
		return exitFailed
	}
	return 0
}

// version is the module's, for the log and the API.
func version() string { return diag.ReadBuildInfo().Version }
