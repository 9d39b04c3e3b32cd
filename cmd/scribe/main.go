// Scribe is the command-line client of a Scribe Ledger; scribe --help lists its commands. Most of them ask a node. What reads can also
// read the ledger's archive in an object store, with no server, and inspect, fsck and recover work on the files of a node.
//
// It exits with 0 when all went well, 1 when something failed, was not found or did not verify, 2 for a mistake on the
// command line, and 5 when fsck found damage, or something does not hold against a key that was given. An error is one line
// on standard error: what, where, and what to do.
package main

import (
	"context"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"golang.org/x/term"

	"github.com/scribe-ledger/scribe/vfs"
)

func main() {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	env := &environment{
		stdin:      os.Stdin,
		stderr:     os.Stderr,
		getenv:     os.Getenv,
		environ:    os.Environ(),
		isTerminal: func(f any) bool { file, ok := f.(*os.File); return ok && term.IsTerminal(int(file.Fd())) },
		fs:         vfs.NewOS(),
		lock:       vfs.NewOS().LockShared,
	}
	env.readSecret = env.readHidden
	var loginFile string
	if dir, err := os.UserConfigDir(); err == nil {
		loginFile = filepath.Join(dir, "scribe", "login.json")
	}
	a := newApp(env, os.Stdout, loginFile)
	os.Exit(supervise(signals, os.Stderr, func(ctx context.Context) int { return a.run(ctx, os.Args[1:]) }))
}
