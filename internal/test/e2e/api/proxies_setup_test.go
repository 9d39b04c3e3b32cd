//go:build proxies

package api

import (
	"regexp"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// proxyConfigs returns the documented configurations for a proxy: one at the root and one under
// /ledger.
func proxyConfigs(t *testing.T, program string) (root, prefixed string) {
	const page = "docs/operations/proxies.md"
	blocks := regexp.MustCompile("(?s)```"+program+"\n(.*?)```").FindAllStringSubmatch(e2e.ReadFiles(t, page)[page], -1)
	if len(blocks) != map[string]int{"nginx": 3, "haproxy": 2}[program] { // The third is for TLS.
		t.Fatalf("%s has %d blocks for %s", page, len(blocks), program)
	}
	root, prefixed = blocks[0][1], blocks[1][1]
	if program == "nginx" {
		return root, regexp.MustCompile(`location / \{[^}]*\}`).ReplaceAllLiteralString(root, prefixed)
	}
	return root, root + prefixed
}

// withDefaults removes the settings for failing nodes from a configuration.
func withDefaults(config string) string {
	return regexp.MustCompile(`max_fails=0|(proxy_next_upstream|retries|retry-on|option redispatch|inter) .*`).ReplaceAllString(config, "")
}
