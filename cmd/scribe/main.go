package main

import (
	"context"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/term"

	"github.com/scribe-ledger/scribe/vfs"
)

func main() {
	postponeFirstCollection(os.Getenv)
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	stderr := openStderr()
	log.SetOutput(stderr)
	env := &environment{
		stdin:      os.Stdin,
		stderr:     stderr,
		log:        &stderrLog{redirectLibraries: log.SetOutput},
		getenv:     os.Getenv,
		environ:    os.Environ(),
		isTerminal: func(f any) bool { file, ok := f.(*os.File); return ok && term.IsTerminal(int(file.Fd())) },
		fs:         vfs.NewOS(),
		lock:       vfs.NewOS().LockShared,
	}
	env.readSecret = env.readHidden
	env.statusTicks = time.Tick(statusInterval)
	var loginFile string
	if dir, err := os.UserConfigDir(); err == nil {
		loginFile = filepath.Join(dir, "scribe", "login.json")
	}
	a := newApp(env, os.Stdout, loginFile)
	code := superviseCommand(signals, stderr, &env.drainTime, func(ctx context.Context) int { return a.run(ctx, os.Args[1:]) })
	env.log.flush(signals)
	os.Exit(code)
}
