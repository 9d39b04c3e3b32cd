// Command scribe-demo stores a tree of files in a ledger, kills the node halfway through, and shows
// that nothing was lost. It reads back and compares every file, checks histories and a scan, and
// verifies the proofs of random entries. With --cold, it first uploads all segments to the object
// store that the node's environment configures, and deletes the local files. It exits with status 1
// on any difference.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/scribe-ledger/scribe/internal/base/diag"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	os.Exit(run(ctx, os.Args[1:], os.Stdout, os.Stderr))
}

// options holds the command-line flags.
type options struct {
	node    string // path of scribe-node
	tree    string // root of the files
	data    string // data directory; empty for a temporary one
	workers int    // concurrent requests
	cold    bool   // upload the segments and delete their files before reading back
	proofs  int    // entries whose proofs are verified
	seed    uint64 // seed for the random choices
}

func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	var o options
	f := flag.NewFlagSet("scribe-demo", flag.ContinueOnError)
	f.SetOutput(stderr)
	f.StringVar(&o.node, "node", ".bin/scribe-node", "the scribe-node `program`")
	f.StringVar(&o.tree, "tree", "", "the `directory` whose files are stored")
	f.StringVar(&o.data, "data", "", "data `directory` of the node, kept afterwards (default a temporary one)")
	f.BoolVar(&o.cold, "cold", false, "upload all segments to the cold tier, delete their files, and read from the object store")
	f.IntVar(&o.workers, "workers", 32, "number of concurrent requests")
	f.IntVar(&o.proofs, "proofs", 1000, "random entries whose proofs are verified")
	f.Uint64Var(&o.seed, "seed", 1, "seed of the random choices")
	showsVersion := f.Bool("version", false, "print the version and exit")
	if err := f.Parse(args); err != nil {
		return 2
	}
	empty := ""
	f.Visit(func(given *flag.Flag) {
		if given.Value.String() == "" {
			empty = given.Name
		}
	})
	if empty != "" {
		fmt.Fprintf(stderr, "scribe-demo: --%s is empty; give it a value, or omit the flag\n", empty)
		return 2
	}
	if *showsVersion {
		fmt.Fprintln(stdout, "scribe-demo", diag.ReadBuildInfo())
		return 0
	}
	if o.tree == "" {
		fmt.Fprintln(stderr, "scribe-demo: --tree is required: specify the directory to store")
		return 2
	}
	d := &demo{opts: o, out: stdout, log: stderr}
	if err := d.run(ctx); err != nil {
		fmt.Fprintln(stderr, "scribe-demo:", err)
		return 1
	}
	return 0
}
