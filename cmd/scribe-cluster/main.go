// Command scribe-cluster runs a local cluster for experiments. It starts the nodes, waits until
// they are ready, prints example commands, and stops the nodes on Ctrl-C. A later run reuses the
// existing data.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"syscall"

	"github.com/scribe-ledger/scribe/internal/base/diag"
	"github.com/scribe-ledger/scribe/internal/security/certs"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	os.Exit(run(ctx, os.Args[1:], os.Stdout, os.Stderr))
}

// options holds the command-line flags.
type options struct {
	node     string // path of scribe-node
	data     string // directory that holds one directory and one log file per node
	nodes    int
	httpPort int // of node 1; the other nodes use the following ports
	raftPort int
	tls      certs.Files // client TLS files for connecting to the nodes
	isSecure bool        // generate certificates and an admin access key for the nodes
	adminKey string      // file with the admin access key, or empty

	legacyKeyFile string // file with the signing keys of all nodes, or empty
}

const maxNodes = 9

func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	var o options
	f := flag.NewFlagSet("scribe-cluster", flag.ContinueOnError)
	f.SetOutput(stderr)
	f.StringVar(&o.node, "node", ".bin/scribe-node", "the scribe-node `program`")
	f.StringVar(&o.data, "data", "scribe-data", "`directory` of the nodes' data and logs")
	f.IntVar(&o.nodes, "nodes", 3, "number of nodes, 1 to 9")
	f.IntVar(&o.httpPort, "http-port", 8001, "HTTP `port` of node 1; the other nodes use the following ports")
	f.IntVar(&o.raftPort, "raft-port", 9001, "Raft `port` of node 1; the other nodes use the following ports")
	f.BoolVar(&o.isSecure, "secure", false, "generate certificates and an admin access key in the data directory,\nand protect all ports with them")
	f.StringVar(&o.tls.CA, "ca-file", os.Getenv("SCRIBE_CA_FILE"), "PEM `file` of the CA of the nodes' certificates, or SCRIBE_CA_FILE")
	f.StringVar(&o.tls.Cert, "cert-file", os.Getenv("SCRIBE_CERT_FILE"), "PEM `file` of a client certificate, or SCRIBE_CERT_FILE")
	f.StringVar(&o.tls.Key, "cert-key-file", os.Getenv("SCRIBE_KEY_FILE"), "PEM `file` of its private key, or SCRIBE_KEY_FILE")
	for _, name := range []string{"ca-file", "cert-file", "cert-key-file"} {
		f.Lookup(name).DefValue = "" // A path from the environment would make the help too wide.
	}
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
		fmt.Fprintf(stderr, "scribe-cluster: --%s is empty; give it a value, or omit the flag\n", empty)
		return 2
	}
	if *showsVersion {
		fmt.Fprintln(stdout, "scribe-cluster", diag.ReadBuildInfo())
		return 0
	}
	if o.nodes < 1 || o.nodes > maxNodes || f.NArg() > 0 || o.httpPort < 1 || o.httpPort+maxNodes > 65535 ||
		o.raftPort < 1 || o.raftPort+maxNodes > 65535 {
		fmt.Fprintln(stderr, "scribe-cluster: expected 1 to 9 nodes, ports below 65527 and no arguments; see --help")
		return 2
	}
	if err := runCluster(ctx, o, stdout, stderr); err != nil {
		fmt.Fprintln(stderr, "scribe-cluster:", err)
		return 1
	}
	return 0
}

func runCluster(ctx context.Context, o options, stdout, stderr io.Writer) (err error) {
	if err := o.checkPortsAreFree(); err != nil {
		return err
	}
	if err := os.MkdirAll(o.data, 0o755); err != nil {
		return err
	}
	if _, err := os.Stat(o.keyFile()); err == nil {
		o.isSecure = true // A protected ledger stays protected.
	}
	if o.isSecure {
		if err := o.createCredentials(); err != nil {
			return err
		}
	}
	o.legacyKeyFile, err = o.findLegacyKeyFile(stderr)
	if err != nil {
		return err
	}
	c, err := newCluster(o, stdout)
	if err != nil {
		return err
	}
	return c.run(ctx)
}

// checkPortsAreFree returns an error if another program listens in place of node 1. The other nodes
// use that address as their seed, so they could take a forgotten single node for their cluster.
func (o *options) checkPortsAreFree() error {
	for _, port := range []int{o.httpPort, o.raftPort} {
		listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			return fmt.Errorf("%w; stop the node or cluster that uses the port, or set --http-port and --raft-port", err)
		}
		listener.Close()
	}
	return nil
}
