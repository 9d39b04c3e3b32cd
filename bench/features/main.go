package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// A command is a benchmark, with its own flags and its defaults for the shared ones.
type command struct {
	flags   *flag.FlagSet
	summary string
	rounds  int
	window  time.Duration // 0 if a round is a number of calls
	run     func(context.Context, *lab) error
}

var commands = []command{
	{indexFlags, "indexed queries beside SQLite, and what indexes cost a write (needs sqlite3)", 5, 2 * time.Second, runIndexes},
	{interfaceFlags, "the CPU time and the requests of each main call, through every client", 3, 0, runInterfaces},
	{paymentFlags, "transfers into one account, beside PostgreSQL (needs postgresql)", 3, 2 * time.Second, runPayments},
	{proofFlags, "the size and latency of proofs in a large ledger", 3, 2 * time.Second, runProofs},
	{signerFlags, "a lone proven put, also under indexes and beside plain writers", 9, time.Second / 2, runSigner},
	{subjectFlags, "what encryption costs a request, and how long an erasure takes", 15, time.Second / 2, runSubjects},
	{erasureFlags, "the bytes that erasing a person reads from a large archive", 1, 0, runErasure},
	{tenantFlags, "verified calls of tenants, beside those of an unlimited access key", 5, 0, runTenants},
	{readLogFlags, "verified reads with and without the read log", 9, time.Second, runReadLog},
	{forwardFlags, "scribe forward beside a verified scribe watch, on two sizes of backlog", 5, 0, runForward},
	{tracingFlags, "requests with tracing off, and with 1% sampled", 9, time.Second, runTracing},
	{floodFlags, "the effect of a flood of invalid access keys on valid clients", 10, 3 * time.Second, runFlood},
}

func main() {
	log.SetFlags(0)
	usage := "usage: features COMMAND [flags]\n"
	for _, c := range commands {
		if len(os.Args) > 1 && os.Args[1] == c.flags.Name() {
			if err := c.execute(os.Args[2:]); err != nil {
				log.Fatalf("%s: %v", c.flags.Name(), err)
			}
			return
		}
		usage += fmt.Sprintf("  %-10s %s\n", c.flags.Name(), c.summary)
	}
	log.Print(usage)
	os.Exit(2)
}

func (c command) execute(args []string) (err error) {
	var l lab
	c.flags.StringVar(&l.program, "node", ".bin/scribe-node", "the scribe-node `program`")
	c.flags.IntVar(&l.rounds, "rounds", c.rounds, "rounds, in which each side is measured once")
	if c.window > 0 {
		c.flags.DurationVar(&l.window, "window", c.window, "duration of one measurement")
	}
	c.flags.Parse(args) // exits on an error
	if l.rounds < 1 || (c.window > 0 && l.window <= 0) {
		return errors.New("-rounds and -window must be positive")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if l.dir, err = os.MkdirTemp("", "scribe-bench-"); err != nil {
		return err
	}
	defer os.RemoveAll(l.dir)
	defer l.nodes.Stop()
	return c.run(ctx, &l)
}
