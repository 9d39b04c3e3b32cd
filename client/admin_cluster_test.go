package client

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestHealth(t *testing.T) {
	status := http.StatusOK
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		w.Write([]byte(`{"status":"not_ready","node_id":2,"role":"none","leader":0,"detail":"it starts"}`))
	}))
	defer node.Close()
	c, err := New([]string{node.URL}, Options{Rounds: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer c.CloseIdleConnections()
	for _, status = range []int{http.StatusOK, http.StatusServiceUnavailable} {
		if h, err := c.Health(context.Background()); err != nil || h.NodeID != 2 || h.Detail != "it starts" {
			t.Errorf("%d: %+v, %v", status, h, err)
		}
	}
	status = http.StatusBadGateway
	if _, err := c.Health(context.Background()); err == nil {
		t.Error("a proxy's error is taken for a node's health")
	}
}
