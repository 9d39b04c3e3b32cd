package main

import (
	"crypto/tls"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
)

// Both systems' pages are held to the same standard.
func TestPagesAreChecked(t *testing.T) {
	l := load{sorted: sortedKeys(2 * pageKeys)}
	type kvs = []*mvccpb.KeyValue
	for name, change := range map[string]func(kvs) kvs{
		"right":       func(p kvs) kvs { return p[:pageKeys] },
		"too long":    func(p kvs) kvs { return p },
		"too short":   func(p kvs) kvs { return p[:pageKeys-1] },
		"with a gap":  func(p kvs) kvs { return slices.Delete(p, 50, 51) },
		"wrong value": func(p kvs) kvs { p[99].Value = p[0].Value; return p[:pageKeys] },
		"short value": func(p kvs) kvs { p[99].Value = p[99].Value[:100]; return p[:pageKeys] },
	} {
		var page kvs
		for _, key := range l.sorted[7 : 8+pageKeys] {
			page = append(page, &mvccpb.KeyValue{Key: key, Version: 1, Value: slices.Concat(key, make([]byte, valueBytes-keyBytes))})
		}
		page = change(page)
		var entries []map[string]any
		for _, kv := range page {
			entries = append(entries, map[string]any{"key": string(kv.Key), "value_b64": kv.Value})
		}
		body, _ := json.Marshal(entries)
		message, _ := (&etcdserverpb.RangeResponse{Header: &etcdserverpb.ResponseHeader{Revision: 1}, Kvs: page, Count: 1}).Marshal()
		for _, reason := range []string{l.checkJSONPage(body, 7), l.checkProtoPage(message, 7)} {
			if (reason == "") != (name == "right") {
				t.Errorf("%s: reason %q", name, reason)
			}
		}
	}
}

// Values that span several records and socket buffers arrive whole, with the access key.
func TestLoopOverTLS(t *testing.T) {
	s := &store{values: make(map[string][]byte)}
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") == "Bearer secret" {
			s.ServeHTTP(w, r)
		}
	}))
	defer server.Close()
	config := &tls.Config{RootCAs: server.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs, ServerName: "127.0.0.1"}
	got, err := lean{dial: dialHTTP1, alpn: "http/1.1"}.run(load{credentials: credentials{tls: config, token: "secret"}, kind: put, fill: true,
		addrs: []string{server.Listener.Addr().String()}, conns: 4, keys: 10, versions: 3, value: poolBytes / 2})
	if puts, _, keys := s.counts(); err != nil || got.errors > 0 || puts != 30 || keys != 10 {
		t.Fatalf("%d puts of %d keys: %+v, %v", puts, keys, got, err)
	}
}
