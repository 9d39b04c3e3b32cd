// Command scribe-cluster runs a cluster of local nodes for trying things out: it starts them, waits until they are ready,
// says how to use them, and stops them on Ctrl-C. Started again, it goes on with the data that is there.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/scribe-ledger/scribe/internal/security/certs"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	os.Exit(run(ctx, os.Args[1:], os.Stdout, os.Stderr))
}

// options of one run.
type options struct {
	node     string // path of scribe-node
	data     string // directory that holds one directory and one log file per node
	nodes    int
	httpPort int // of node 1; the others follow
	raftPort int
	tls      certs.Files // of this program as a client of the nodes
	isSecure bool        // make certificates and a key, and have the nodes use them
	adminKey string      // the file with that key; empty for none
	signing  string      // the file with the private keys of the ledger, for all nodes; empty for none
}

const maxNodes = 9

func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	var o options
	f := flag.NewFlagSet("scribe-cluster", flag.ContinueOnError)
	f.SetOutput(stderr)
	f.StringVar(&o.node, "node", ".bin/scribe-node", "the scribe-node `program`")
	f.StringVar(&o.data, "data", "scribe-data", "`directory` of the nodes' data and logs")
	f.IntVar(&o.nodes, "nodes", 3, "how many, 1 to 9")
	f.IntVar(&o.httpPort, "http-port", 8001, "HTTP `port` of node 1; the others follow")
	f.IntVar(&o.raftPort, "raft-port", 9001, "raft `port` of node 1; the others follow")
	f.BoolVar(&o.isSecure, "secure", false, "make certificates and an admin key in the data directory, and close all ports with them")
	f.StringVar(&o.tls.CA, "ca-file", os.Getenv("SCRIBE_CA_FILE"), "PEM `file` of the CA of the nodes' certificates, or SCRIBE_CA_FILE")
	f.StringVar(&o.tls.Cert, "cert-file", os.Getenv("SCRIBE_CERT_FILE"), "PEM `file` of a certificate to show to the nodes, or SCRIBE_CERT_FILE")
	f.StringVar(&o.tls.Key, "key-file", os.Getenv("SCRIBE_KEY_FILE"), "PEM `file` of its private key, or SCRIBE_KEY_FILE")
	if err := f.Parse(args); err != nil {
		return 2
	}
	if o.nodes < 1 || o.nodes > maxNodes || f.NArg() > 0 || o.httpPort < 1 || o.httpPort+maxNodes > 65535 ||
		o.raftPort < 1 || o.raftPort+maxNodes > 65535 {
		fmt.Fprintln(stderr, "scribe-cluster: see --help: 1 to 9 nodes, ports below 65527, and nothing behind the flags")
		return 2
	}
	if err := runCluster(ctx, o, stdout); err != nil {
		fmt.Fprintln(stderr, "scribe-cluster:", err)
		return 1
	}
	return 0
}

func runCluster(ctx context.Context, o options, stdout io.Writer) (err error) {
	if err := os.MkdirAll(o.data, 0o755); err != nil {
		return err
	}
	if _, err := os.Stat(o.keyFile()); err == nil {
		o.isSecure = true // once closed, it stays so
	}
	if o.isSecure {
		if err := o.secure(); err != nil {
			return err
		}
	}
	if o.signing, err = o.shareKey(); err != nil {
		return err
	}
	c, err := newCluster(o, stdout)
	if err != nil {
		return err
	}
	return c.run(ctx)
}
