package main

import (
	"net"
	"net/http"
	"runtime"
)

// A probe reads its TLS settings and client certificate from files that may have been replaced with
// invalid ones, while the node continues with the settings that it loaded earlier. On Linux, a node
// with TLS therefore also serves the probe routes on an abstract Unix socket, which is private to
// its network namespace.

// localAddr returns the address at which a local process reaches a listener.
func localAddr(listenAddr string) string {
	host, port, _ := net.SplitHostPort(listenAddr) // validated by package config
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1" // Go's listeners on [::] also accept IPv4
	}
	return net.JoinHostPort(host, port)
}

func probeSocketName(listenAddr string) string { return "@scribe-node/" + localAddr(listenAddr) }

// serveProbeSocket serves the probe routes until the returned function is called.
func (p *process) serveProbeSocket() (stop func()) {
	if runtime.GOOS != "linux" || !p.config.TLS.On() {
		return func() {}
	}
	l, err := net.Listen("unix", probeSocketName(p.config.Network.ListenAddr))
	if err != nil {
		p.logs.Debug("scribe-node health will need a valid TLS configuration", "error", err)
		return func() {}
	}
	server := &http.Server{Handler: p.api.Probes(), ReadTimeout: healthTimeout, WriteTimeout: healthTimeout}
	server.SetKeepAlivesEnabled(false)
	go server.Serve(l)
	return func() { server.Close() }
}
