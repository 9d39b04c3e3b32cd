// Package container tests the image, the compose file and the Helm chart. The tests with the tag
// containers need root and the programs that `make containers` lists.
package container

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func read(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(name)
	testkit.NoError(t, err)
	return string(b)
}

// load returns the configuration of a node in the image.
func load(t *testing.T, args, environ []string) (config.Config, error) {
	environ = append(regexp.MustCompile(`SCRIBE_\w+=\S+`).FindAllString(read(t, "Containerfile"), -1), environ...)
	return config.Load(args, environ, func(name string) ([]byte, error) {
		switch {
		case name == "/etc/scribe/scribe.toml":
			return os.ReadFile("scribe.toml")
		case strings.HasPrefix(name, "/etc/scribe/"):
			return []byte("a secret"), nil
		}
		return nil, fs.ErrNotExist
	})
}

// TestSettingsAreAccepted reads the files as text, treating all of the chart's conditions as true.
func TestSettingsAreAccepted(t *testing.T) {
	placeholder := regexp.MustCompile(`{{.*?}}|\${.*?}|\$\(.*?\)`)
	for _, file := range []string{"../compose/compose.yaml", "../helm/scribe/templates/_environment.tpl"} {
		text := strings.ReplaceAll(read(t, file), "{{ .Values.replicas }}", "3")
		text = strings.ReplaceAll(text, "${ALLOW_UNPROTECTED:-false}", "false")
		var environ []string
		for _, m := range regexp.MustCompile(`(?m)^ *(SCRIBE_\w+): (.+)$`).FindAllStringSubmatch(text, -1) {
			environ = append(environ, m[1]+"="+strings.Trim(placeholder.ReplaceAllString(m[2], strings.Repeat("x", 40)), `"`))
		}
		if all := strings.Count(text, "SCRIBE_"); len(environ) != all {
			t.Errorf("%s: %d of %d variables were understood", file, len(environ), all)
		}
		if strings.Contains(text, "SCRIBE_ERASURE_S3_") { // the chart demands these with secrets.keyStore
			environ = append(environ, "SCRIBE_ERASURE_BACKEND=s3", "SCRIBE_ERASURE_S3_BUCKET=keys")
		}
		// The last value of a variable wins, so try each line in last position.
		for _, last := range environ {
			c, err := load(t, nil, append(environ, last))
			if err != nil {
				t.Fatalf("%s: %v", file, err)
			}
			if !c.Seeks() || c.Cluster.Expect != 3 || !strings.HasPrefix(c.Node.DataDir, "/var/lib/scribe/") {
				t.Fatalf("%s forms no ledger of three on its volumes:\n%s", file, c)
			}
			if !c.Access.HasAdminKey() || c.Network.AllowUnprotected {
				t.Fatalf("%s forms an unprotected ledger:\n%s", file, c)
			}
		}
	}
}

func TestComposeSecrets(t *testing.T) {
	dir := t.TempDir()
	script, env := filepath.Join(dir, "secrets.sh"), filepath.Join(dir, ".env")
	testkit.NoError(t, os.WriteFile(script, []byte(read(t, "../compose/secrets.sh")), 0o600))
	for range 2 {
		testkit.NoError(t, exec.Command("sh", script).Run())
	}
	older, key, _ := strings.Cut(read(t, env), "ADMIN_KEY=")
	if _, err := access.HashSecret(key); err != nil {
		t.Errorf("the admin key of a new installation: %v", err)
	}

	testkit.NoError(t, os.WriteFile(env, []byte(older), 0o600))
	out, err := exec.Command("sh", script).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "ALLOW_UNPROTECTED=true") || read(t, env) != older {
		t.Errorf("an installation without an admin key: %v, %s", err, out)
	}
}

func TestComposeGivesPrometheusNoAdminKey(t *testing.T) {
	_, services, _ := strings.Cut(read(t, "../compose/compose.yaml"), "\n  prometheus:\n")
	if strings.Contains(services, "ADMIN_KEY") || !strings.Contains(services, "ACCESS_KEY: ${MONITOR_KEY") {
		t.Errorf("the monitoring services are:\n%s", services)
	}
}

// Without a startup probe, Kubernetes starts the application before the gateway listens.
func TestGatewaySidecarHasStartupProbe(t *testing.T) {
	sidecar := regexp.MustCompile(`(?s)initContainers:.*?\n      containers:`).FindString(read(t, "../../docs/operations/containers.md"))
	if !regexp.MustCompile(`startupProbe:.*\n +exec: {command: \[scribe, gateway, --probe]}`).MatchString(sidecar) {
		t.Errorf("the sidecar is:\n%s", sidecar)
	}
}

func TestProbesAreAccepted(t *testing.T) {
	text := read(t, "../compose/compose.yaml") + read(t, "../helm/scribe/templates/statefulset.yaml")
	for probe, want := range map[string]config.Mode{
		"healthcheck": config.AskHealth, "startupProbe": config.AskLive, "livenessProbe": config.AskLive, "readinessProbe": config.AskReady,
		"preStop": config.AwaitStoppable,
	} {
		m := regexp.MustCompile(probe + `:\n.*scribe-node, (.*)]`).FindStringSubmatch(text)
		if m == nil {
			t.Fatalf("%s not found", probe)
		}
		if c, err := load(t, strings.Split(m[1], ", "), nil); err != nil || c.Mode != want {
			t.Errorf("%s: mode %d, %v", probe, c.Mode, err)
		}
	}
}
