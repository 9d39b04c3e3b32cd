// Scribe is the command-line client for a Scribe Ledger; scribe --help lists its commands. Most
// commands send requests to a node. Read commands can also use the ledger's archive in an object
// store without a server, and inspect, fsck and recover work directly on a node's files.
//
// The exit status is 0 on success, 1 on failure (including not found and failed verification), 2
// for a usage error, and 5 if fsck found corruption or verification against a given key failed. An
// error is printed as one line on standard error, which states what failed, where, and what to do.
//
// Each command is a struct that holds its flags and has a run method. app builds the command tree
// and gives each command the parts that it uses: environment, connector, contextStore, prompter,
// printer and exitPolicy.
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
	os.Exit(superviseCommand(signals, os.Stderr, func(ctx context.Context) int { return a.run(ctx, os.Args[1:]) }))
}
