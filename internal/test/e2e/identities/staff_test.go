//go:build identities

package identities

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// nginxConfig assembles the configuration from the two pages, as the recipe says.
func (s *site) nginxConfig() string {
	const proxies = "docs/operations/proxies.md"
	blocks := regexp.MustCompile("(?s)```nginx\n(.*?)```").FindAllStringSubmatch(e2e.ReadFiles(s.t, proxies)[proxies], -1)
	base, toTLSNodes := blocks[0][1], blocks[len(blocks)-1][1]

	listen, location := regexp.MustCompile(`listen .*`), regexp.MustCompile(`location / \{[^}]*\}`)
	config := location.ReplaceAllLiteralString(base, toTLSNodes)
	config = listen.ReplaceAllLiteralString(config, "")
	config = location.ReplaceAllLiteralString(config, s.block("staff-server"))
	return s.block("staff-maps") + s.localize(config)
}

func TestStaffSignInToConsole(t *testing.T) {
	t.Parallel()
	s, addrs := startSite(t, "docs/operations/identities.md"), e2e.FreePorts(t, 3)
	console, oauth2Proxy := addrs[0], addrs[1]
	provider := strings.Replace(addrs[2], "127.0.0.1", "127.0.0.2", 1) // another site, as in production
	s.examples = append(s.examples, "https://login.example.com", "http://"+provider, "console.example.com", console,
		"listen 443", "listen "+console, "127.0.0.1:4180", oauth2Proxy)
	for id := 1; id <= 3; id++ {
		s.examples = append(s.examples, fmt.Sprintf("10.0.0.%d:8001", id), s.addr)
	}

	// A node that allows all origins leaves it to nginx to reject the requests of other sites.
	s.restartNode(s.localize("tls.client_ca_file = '/etc/scribe/certs/ca.pem'\naccess.cors_origins = ['*']"))
	s.run("cp certs/ca.pem ca.pem", "cp certs/node.pem console.pem", "cp certs/node-key.pem console-key.pem",
		"printf test-secret > client-secret", "scribe put greeting hello")
	addAlice := s.block("staff-person")
	addBob := strings.NewReplacer("alice", "bob", "--role writer", "--role admin").Replace(addAlice)
	addDana := strings.NewReplacer("alice", "dana", "--role writer", "--role reader --prefix greeting --partial-prefix").Replace(addAlice)
	s.run(addAlice, addBob, addDana, s.block("staff-secrets"))

	scriptEnv := append(os.Environ(), "CONSOLE=https://"+console, "ISSUER=http://"+provider, "SITE_DIR="+s.dir)
	providerScript := exec.Command("node", "provider.js")
	providerScript.Env = scriptEnv
	awaitPort(t, e2e.LaunchProgram(t, providerScript), provider)

	config := e2e.SaveText(t, s.file("oauth2-proxy.toml"), s.block("staff-oauth2-proxy"))
	awaitPort(t, e2e.LaunchProgram(t, s.command("oauth2-proxy", "--config", config)), oauth2Proxy)
	awaitPort(t, e2e.LaunchProxy(t, "nginx", s.nginxConfig()), console)

	browserScript := exec.CommandContext(t.Context(), "node", "browser.js")
	browserScript.Env = scriptEnv
	out, err := browserScript.CombinedOutput()
	t.Logf("browser.js:\n%s", out)
	if err != nil {
		t.Error(err)
	}

	s.wantWriter("notes/alice", "alice")
	s.wantWriter("notes/bob", "bob")
	s.wantWriter("notes//a/../b", "alice")
	if out := s.run("scribe range --prefix rejected/ --json"); strings.Contains(out, "rejected/") {
		t.Errorf("the ledger has writes that nginx must reject: %s", out)
	}
	if out := s.run("scribe key list"); strings.Contains(out, "intruder") {
		t.Errorf("a page of another origin has added an access key:\n%s", out)
	}
}
