package main

import (
	"fmt"

	"github.com/scribe-ledger/scribe/internal/server/config"
)

// banner tells a person at a terminal where things are and what to try.
func (p *process) banner() {
	url, try := p.url(config.Dialable(p.addrs.http.Addr().String())), "Try:"
	fmt.Fprintf(p.stderr, `
  Scribe Ledger, node %d
  API      %s/
  metrics  %[2]s/metrics
  data     %s
`, p.config.Node.ID, url, p.config.Node.DataDir)
	if p.node != nil {
		for _, key := range p.node.SigningStatus().Keys {
			fmt.Fprintf(p.stderr, "  key      %s\n", key)
		}
	}
	p.bannerOpen()
	if p.config.TLS.On() {
		try = "Try, with --cacert FILE for a private CA:"
	}
	if p.config.TLS.ClientCAFile != "" {
		try = "Try, with --cacert FILE for a private CA, and --cert FILE --key FILE:"
	}
	key := ""
	if p.protected() {
		key = "-u NAME:KEY "
	}
	fmt.Fprintf(p.stderr, `
  %s
    curl %s-X PUT --data 'hello, ledger' %s/v1/kv/greeting
    curl %[2]s%[3]s/v1/kv/greeting

`, try, key, url)
}

// bannerOpen names the ports that are open to everyone.
func (p *process) bannerOpen() {
	if open := p.access.exposure.String(); open != "" {
		fmt.Fprintf(p.stderr, "  open     %s\n", open)
	}
}
