package main

import (
	"fmt"
	"net"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// exposure determines which ports are unprotected. The HTTP port becomes protected when the ledger
// gets its first access key, so no result is cached.
type exposure struct {
	http, raft  net.Listener // raft is nil for a reader
	encrypted   bool         // the HTTP port uses TLS
	clientCerts bool         // the HTTP port requires client certificates
	clusterTLS  string       // cluster.tls
	isProtected func() bool  // reports whether every request requires an access key
}

// isHTTPOpen reports whether the HTTP port is reachable from other machines without authentication.
func (e *exposure) isHTTPOpen() bool {
	return isBeyondLoopback(e.http) && !e.clientCerts && !e.isProtected()
}

// isRaftOpen reports whether the raft port is reachable from other machines without authentication.
// Access keys do not protect that port.
func (e *exposure) isRaftOpen() bool { return isBeyondLoopback(e.raft) && e.clusterTLS != "require" }

// hasCleartextKeys reports whether access keys cross the network without TLS.
func (e *exposure) hasCleartextKeys() bool {
	return isBeyondLoopback(e.http) && !e.encrypted && e.isProtected()
}

// String describes the insufficiently protected ports, or returns "" if there are none.
func (e *exposure) String() string {
	var ports []string
	switch {
	case e.isHTTPOpen() && e.encrypted:
		ports = append(ports, fmt.Sprintf("the HTTP port %s is encrypted, but open to anyone who can reach it (the ledger has no "+
			"access keys and tls.client_ca_file is not set)", e.http.Addr()))
	case e.isHTTPOpen():
		ports = append(ports, fmt.Sprintf("the HTTP port %s has no TLS and is open to anyone who can reach it", e.http.Addr()))
	case e.hasCleartextKeys():
		ports = append(ports, fmt.Sprintf("the HTTP port %s has no TLS, so access keys and values can be read in transit", e.http.Addr()))
	}
	if e.isRaftOpen() {
		lacks := "has no TLS"
		if e.clusterTLS == "accept" {
			lacks = "also accepts connections without TLS"
		}
		ports = append(ports, fmt.Sprintf("the raft port %s %s and is open to anyone who can reach it", e.raft.Addr(), lacks))
	}
	return strings.Join(ports, "; ")
}

func (e *exposure) metrics() []prometheus.Collector {
	gauge := func(port string, open func() bool) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "scribe_open_port", ConstLabels: prometheus.Labels{"port": port},
			Help: "1 if the port, http or raft, requires no authentication and may be reachable from other machines."}, func() float64 {
			if open() {
				return 1
			}
			return 0
		})
	}
	return []prometheus.Collector{gauge("http", e.isHTTPOpen), gauge("raft", e.isRaftOpen)}
}

// isBeyondLoopback reports whether other machines may be able to reach l.
func isBeyondLoopback(l net.Listener) bool {
	if l == nil {
		return false
	}
	addr, ok := l.Addr().(*net.TCPAddr)
	return !ok || !addr.IP.IsLoopback()
}
