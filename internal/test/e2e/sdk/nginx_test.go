//go:build sdk

package sdk

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// sdkNginx uses a node through an nginx that compresses everything, and has the default body limit
// of 1 MiB.
func sdkNginx(t *testing.T) {
	c := e2e.FormCluster(t, e2e.ClusterOptions{Nodes: 1})
	node := c.Nodes[0].Process
	nginx := e2e.StartProxy(c, t, "nginx", `server { listen 127.0.0.1:8080; gzip on; gzip_types *; gzip_min_length 1;
		location / { proxy_pass http://10.0.0.1:8001; } }`, "")
	ledger, group := newLedgerReader(t, client.Options{}, node.URL("")), newDriverGroup(t)
	for mode, options := range map[string]sdkRequest{"unverified": nil, "verified": {"verify": []string{node.VerifierKey()}}} {
		for name, check := range map[string]func(*session){"compression": (*session).checkCompression, "body-limit": (*session).checkBodyLimit} {
			group.run(mode+"/"+name, func(t *testing.T, d *driver) {
				d.open(options, nginx.URL(""))
				check(newSession(t, d, node, ledger))
			})
		}
	}

	nginx.Put("k", "1")
	tag := nginx.Do("GET", "/v1/kv/k", nil, "Accept-Encoding", "gzip").WantStatus(200).Header.Get("ETag")
	if !strings.HasPrefix(tag, "W/") {
		t.Errorf("nginx did not weaken the ETag %s", tag)
	}
	if body := nginx.Do("PUT", "/v1/kv/k", nil, "If-Match", tag).WantStatus(412).Body; !strings.Contains(string(body), "remove its W/") {
		t.Errorf("the rejection does not name the weak tag: %s", body)
	}
	nginx.Put("k", "2", "If-Match", strings.TrimPrefix(tag, "W/"))

	checkImport(t, nginx, node, ledger)
}

func (s *session) checkCompression() {
	seq := s.write(s.put("a", "1")).Seq
	s.write(s.put("a", "2").with("if_seq", seq))
	s.wantError(s.put("a", "3").with("if_seq", seq), "condition_failed")
	s.write(transferRequest(s.prefix+"a", s.prefix+"b", 1))
	s.write(s.put("large", strings.Repeat("text ", 40_000)))
	s.check(s.on("get", "a"), s.on("get", "absent"), s.on("get", "large"), s.on("history", "a"), s.list("range"),
		s.on("get_file", "large").with("path", filepath.Join(s.t.TempDir(), "value")), s.list("watch").with("from", seq).with("count", 5))
}

func (s *session) checkBodyLimit() {
	oversized := s.put("oversized", strings.Repeat("x", 1<<20+1))
	s.wantError(oversized, "server")
	s.write(sdkRequest{"op": "writer_open", "flush_ms": 3_600_000})
	for _, r := range []sdkRequest{s.put("a", "1"), oversized, s.put("b", "2")} {
		s.write(r.with("op", "writer_put"))
	}
	s.wantError(sdkRequest{"op": "writer_close"}, "server")
	s.wantWrites("a=1", "b=2")
	bulk := prefixRequest("bulk", s.prefix+"bulk/").with("count", 120).with("value_size", 20_000)
	s.ledger.wantBulk(s.t, bulk, s.write(bulk))
}

// checkImport imports several MiB through nginx, with one record that cannot pass, and then
// completes the import at the node.
func checkImport(t *testing.T, nginx, node *e2e.Process, ledger *ledgerReader) {
	dir := t.TempDir()
	save := func(name string, size int) string {
		value := strings.Repeat("x", size)
		e2e.SaveText(t, filepath.Join(dir, name), value)
		return name + "=" + abbreviate([]byte(value))
	}
	var want []string
	for i := range 30 {
		want = append(want, save(fmt.Sprintf("%02d", i), 100_000))
	}
	oversized := save("15-oversized", 1<<20+1)
	if out := nginx.CLI(1, "import", dir, "--prefix", "import/"); !strings.Contains(out, "15-oversized") || !strings.Contains(out, "413") {
		t.Errorf("the import does not name the record that is too large: %s", out)
	}
	ledger.wantWrites(t, "import/", want...)
	node.CLI(0, "import", dir, "--prefix", "import/")
	ledger.wantWrites(t, "import/", append(want, oversized)...)
}
