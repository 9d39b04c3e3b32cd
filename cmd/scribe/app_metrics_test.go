package main

import (
	"net/http"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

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
