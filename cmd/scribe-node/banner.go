package main

import (
	"fmt"

	"github.com/scribe-ledger/scribe/internal/server/config"
)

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
