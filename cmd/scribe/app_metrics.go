package main

import (
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/server/httpserver"
)

// checkMetricsAddress returns a usage error unless address has the form host:port. Any host is allowed,
// because the metrics have only counts and times, and nothing that names a key, a tenant or a server.
func checkMetricsAddress(address string) error {
	_, port, err := net.SplitHostPort(address)
	if err != nil || port == "" {
		return &usageError{fmt.Sprintf("--metrics %s is not an address with a port; use 127.0.0.1:9101, or :9101 for all interfaces", address)}
	}
	return nil
}

// newMetricsHostPolicy returns the names under which the metrics are served. address is the value of
// --metrics, and bound is the listener's address.
func newMetricsHostPolicy(address string, bound net.IP) *httpapi.HostPolicy {
	if bound.IsLoopback() {
		// A web page must not reach a port that is private to this machine by rebinding its own name.
		return httpapi.NewHostPolicy([]string{address}, nil)
	}

	// The port is open to the network, whose scrapers may know this machine by any name.
	return httpapi.NewHostPolicy([]string{"*"}, nil)
}

// Limits of the metrics server.
const (
	metricsTimeout  = 10 * time.Second
	maxMetricsConns = 64
)

// serveMetrics serves a command's metrics until end is called.
func serveMetrics(address string, registry *prometheus.Registry) (at string, end func(), err error) {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return "", nil, err
	}
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	hosts := newMetricsHostPolicy(address, l.Addr().(*net.TCPAddr).IP)
	server := httpserver.New(&http.Server{ReadTimeout: metricsTimeout, WriteTimeout: metricsTimeout, IdleTimeout: 2 * time.Minute,
		MaxHeaderBytes: 16 << 10, ErrorLog: log.New(io.Discard, "", 0),
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			httpserver.MarkEvictable(w, r)
			if !hosts.Allows(r.Host) {
				http.Error(w, "the Host header must be localhost, an IP address or the host of --metrics", http.StatusForbidden)
				return
			}
			mux.ServeHTTP(w, r)
		}),
	}, httpserver.Options{MaxConns: maxMetricsConns, Common: func(string) bool { return false },
		Full: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "too many connections", http.StatusServiceUnavailable)
		})})
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			return // the command continues without metrics
		}
	}()
	return l.Addr().String(), func() {
		server.Close()
		<-done
	}, nil
}
