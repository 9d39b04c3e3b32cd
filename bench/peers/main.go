package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"
)

func main() {
	log.SetFlags(0)
	log.SetPrefix("peers: ")
	o := Options{Log: os.Stderr}
	flag.IntVar(&o.Rounds, "rounds", 5, "rounds; the medians over them are compared")
	seconds := flag.Int("seconds", 10, "of each run")
	window := flag.Duration("window", 0, "duration of each run; overrides -seconds")
	flag.DurationVar(&o.Warm, "warm", 0, "before each run, not counted (default: 1s, or a fifth of -window)")
	flag.DurationVar(&o.Preheat, "preheat", 0, "measure a cold window of each new cluster's first row, and then run that row for this long, not counted")
	flag.IntVar(&o.Conns, "conns", 256, "callers, each with one request in flight; over HTTP/1.1 a connection each")
	members := flag.String("members", "3", "size of each cluster; `numbers` such as 1,3,5,7 are measured in turn")
	rows := flag.String("rows", "put,get", "goals, or `names` of: "+rowNames+"; put@1 has one member")
	flag.IntVar(&o.Half, "half", 0, "`rounds` of put and get at half of the peak rate, in an open loop")
	flag.IntVar(&o.Value, "value", valueBytes, "`bytes` of a value")
	flag.IntVar(&o.Batch, "batch", 64, "`entries` that are proposed at once in the row raft")
	flag.IntVar(&o.Keys, "keys", 100_000, "different keys, except in the range and watch rows")
	flag.IntVar(&o.EtcdConns, "etcd-conns", 0, "gRPC connections that the callers of etcd share (default: two a member)")
	drivers := flag.String("drivers", "etcd,etcd-clientv3,scribe",
		"`names` of: "+driverNames+"; etcd:48 has 48 connections")
	flag.StringVar(&o.EtcdMember, "etcd-member", "", "the etcd-member `program` (default: built from ./etcd-member)")
	flag.StringVar(&o.ImmudbServer, "immudb-server", "", "the immudb-server `program` (default: built from ./immudb-server)")
	flag.StringVar(&o.ScribeNode, "scribe-node", "", "the scribe-node `program` (default: built from ../../cmd/scribe-node)")
	flag.StringVar(&o.Dir, "data", "", "`directory` for the members' data (default: the temporary one)")
	flag.StringVar(&o.Before, "before", "", "a second scribe-node `program`, measured as a peer")
	flag.StringVar(&o.Bare, "bare", "", "the bare `program` (default: built from ../bare)")
	flag.StringVar(&o.Profile, "profile", "", "`directory` for a CPU profile of each node and of the clients in each run; -scribe-node needs the build tag profile")
	flag.BoolVar(&o.Follow, "follow", false, "read the new checkpoints, tiles and entry bundles of -scribe-node and -before during the row put")
	flag.BoolVar(&o.Tenant, "tenant", false, "use a tenant's access key in the rows tls-* and go-*")
	docs := flag.String("docs", "", "`directory` whose benchmarks.md gets the measured rows in its table and chart")
	flag.Parse()
	var err error
	if o.Rows, err = parseRows(*rows, *members); err != nil {
		log.Fatal(err)
	}
	o.Warm = cmp.Or(o.Warm, *window/5)
	o.Measured, o.Drivers = cmp.Or(*window, time.Duration(*seconds)*time.Second), strings.Split(*drivers, ",")

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	samples, err := Run(ctx, o)
	if len(samples) > 0 {
		fmt.Println(o.setting())
		report(os.Stdout, samples)
	} else if err == nil {
		err = errors.New("no driver in -drivers supports the workloads in -rows")
	}
	if len(samples) > 0 && *docs != "" {
		err = errors.Join(err, writeDocs(*docs, o.setting(), samples))
	}
	if err != nil {
		log.Fatal(err)
	}
}
