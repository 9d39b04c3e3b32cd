package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"
)

// dissolvedAfter is how many consecutive lookups must deny the members' names. A single wrong
// response from a name server must not cost the cluster its quorum.
const dissolvedAfter = 5

// quorumPollInterval is the pause between two queries while the quorum needs the node.
const quorumPollInterval = time.Second

// A quorumWait implements scribe-node health stoppable.
type quorumWait struct {
	query  func() (healthReport, error)
	lookUp func(ctx context.Context, host string) ([]string, error)
	names  []string // discovery.dns
	stderr io.Writer
}

// awaitStoppable waits until the quorum does not need the node, and returns the node's last report.
//
// It also returns when the DNS names of the members have ceased to exist. In Kubernetes, that
// distinguishes an uninstallation, which deletes the members' Service, from a rolling update. After an
// uninstallation, the other voter never returns.
func (w *quorumWait) awaitStoppable() (healthReport, error) {
	denials := 0
	for isFirst := true; ; isFirst = false {
		report, err := w.query()
		if err != nil || !report.NeededForQuorum {
			return report, err
		}
		if isFirst {
			fmt.Fprintln(w.stderr, "scribe-node: another voter is down, and the quorum needs this node; waiting")
		}

		if w.areNamesGone() {
			denials++
		} else {
			denials = 0
		}
		if denials == dissolvedAfter {
			fmt.Fprintln(w.stderr, "scribe-node: no name in discovery.dns exists any more, so the cluster is being removed")
			return report, nil
		}

		time.Sleep(quorumPollInterval)
	}
}

// areNamesGone reports whether DNS denies that any of the members' names exists. A name server that
// fails or does not respond denies nothing.
func (w *quorumWait) areNamesGone() bool {
	ctx, cancel := context.WithTimeout(context.Background(), healthTimeout)
	defer cancel()

	for _, name := range w.names {
		if strings.HasPrefix(name, "_") {
			return false // The name of an SRV record never has an address.
		}
		host, _, err := net.SplitHostPort(name)
		if err != nil {
			host = name
		}

		_, err = w.lookUp(ctx, host)
		failure, isDNSError := errors.AsType[*net.DNSError](err)
		if !isDNSError || !failure.IsNotFound {
			return false
		}
	}
	return len(w.names) > 0
}
