package main

import (
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/backoff"
	"github.com/scribe-ledger/scribe/internal/server/config"
)

const (
	// bannerKeyTimeout is how long the banner waits for a new ledger's keys.
	bannerKeyTimeout = 2 * time.Second
	keyPoll          = 5 * time.Millisecond
)

// awaitLedgerKeys returns a channel that is closed when the ledger has its signing key and any
// required access key, or when the wait times out. Programs send their first request when they see
// the banner, and a node rejects it while it lacks the access key.
func (p *process) awaitLedgerKeys() <-chan struct{} {
	done := make(chan struct{})
	backend := p.servingNode()
	lacksKey := func() bool { return len(backend.SigningStatus().Keys) == 0 || backend.isAwaitingKeys() }
	p.access.watches.Go(func() {
		defer close(done)
		deadline := time.Now().Add(bannerKeyTimeout)
		for lacksKey() && time.Now().Before(deadline) {
			if backoff.Sleep(p.access.ctx, keyPoll) != nil {
				return
			}
		}
	})
	return done
}

// printBanner prints the node's addresses and example commands.
func (p *process) printBanner() {
	url, try := p.apiURL(config.Dialable(p.addrs.http.Addr().String())), "Try:"
	fmt.Fprintf(p.stderr, `
  Scribe Ledger, node %d
  API      %s/
  console  %[2]s/ui
  metrics  %[2]s/metrics
  data     %s
`, p.config.Node.ID, url, p.config.Node.DataDir)
	if p.node != nil {
		for _, key := range p.node.SigningStatus().Keys {
			fmt.Fprintf(p.stderr, "  key      %s\n", key)
		}
	}
	p.printOpenPorts()
	if p.config.TLS.On() {
		try = "Try, with --cacert FILE for a private CA:"
	}
	if p.config.TLS.ClientCAFile != "" {
		try = "Try, with --cacert FILE for a private CA, and --cert FILE --key FILE:"
	}
	key := ""
	if p.isProtected() {
		key = "-u NAME:KEY "
	}
	fmt.Fprintf(p.stderr, `
  %s
    curl %s-X PUT --data 'hello, ledger' %s/v1/kv/greeting
    curl %[2]s%[3]s/v1/kv/greeting

`, try, key, url)
}

// printOpenPorts lists the unprotected ports.
func (p *process) printOpenPorts() {
	if open := p.access.exposure.String(); open != "" {
		fmt.Fprintf(p.stderr, "  open     %s\n", open)
	}
}
