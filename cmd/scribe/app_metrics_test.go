package main

import (
	"net"
	"net/http"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

func TestMetricsAcceptAnyNameBeyondLoopback(t *testing.T) {
	for _, tc := range []struct {
		address, bound, host string
		want                 bool
	}{
		{":9101", "::", "auditor.example:9101", true},
		{"192.0.2.1:9101", "192.0.2.1", "auditor.example:9101", true},
		{"auditor.example:9101", "127.0.1.1", "auditor.example:9101", true},
		{"auditor.example:9101", "127.0.1.1", "page.example:9101", false},
		{"[::1]:9101", "::1", "page.example:9101", false},
	} {
		if err := checkMetricsAddress(tc.address); err != nil {
			t.Error(err)
		}
		if got := newMetricsHostPolicy(tc.address, net.ParseIP(tc.bound)).Allows(tc.host); got != tc.want {
			t.Errorf("--metrics %s allows %s: %v", tc.address, tc.host, got)
		}
	}
}

func TestMetricsRejectForeignHost(t *testing.T) {
	addr, stop, err := serveMetrics("127.0.0.1:0", prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	for host, want := range map[string]int{addr: 200, "localhost": 200, "page.example": 403} {
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+addr+"/metrics", nil)
		r.Host = host
		resp, err := http.DefaultClient.Do(r)
		if err != nil || resp.StatusCode != want {
			t.Fatalf("%s: %v, %v", host, resp, err)
		}
		resp.Body.Close()
	}
}
