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

// checkMetricsAddress rejects addresses that other machines could reach. The metrics are for a
// local scraper.
func checkMetricsAddress(address string) error {
	host, _, err := net.SplitHostPort(address)
	if ip := net.ParseIP(host); err != nil || (host != "localhost" && (ip == nil || !ip.IsLoopback())) {
		return &usageError{fmt.Sprintf("--metrics %s is not a loopback address with a port; use 127.0.0.1:9101", address)}
	}
	return nil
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
	hosts := httpapi.NewHostPolicy(nil, nil)
	server := httpserver.New(&http.Server{ReadTimeout: metricsTimeout, WriteTimeout: metricsTimeout, IdleTimeout: 2 * time.Minute,
		MaxHeaderBytes: 16 << 10, ErrorLog: log.New(io.Discard, "", 0),
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			httpserver.MarkEvictable(w, r)
			if !hosts.Allows(r.Host) {
				http.Error(w, "the Host header must be localhost or an IP address, like that of --metrics", http.StatusForbidden)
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
