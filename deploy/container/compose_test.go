//go:build containers && linux

package container

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A service is a service of the compose file, as parsed by docker-compose.
type service struct {
	Environment       map[string]string
	Entrypoint, Tmpfs []string
	Healthcheck       struct{ Test []string }
	Volumes           []struct{ Type, Source, Target string }
	Ports             []struct {
		HostIP string `json:"host_ip"`
	}
}

func (s service) environ() (env []string) {
	for name, value := range s.Environment {
		env = append(env, name+"="+value)
	}
	return env
}

// composeServices reads a copy of the compose file, with new secrets.
func composeServices(t *testing.T) map[string]service {
	dir := t.TempDir()
	sh(t, `cp -r ../compose ../prometheus ../grafana "$1"; rm -f "$1/compose/.env"`, dir)
	_, err := output(exec.Command("docker-compose", "-f", dir+"/compose/compose.yaml", "config"))
	if err == nil || !strings.Contains(err.Error(), "secrets.sh") {
		t.Errorf("without secrets: %v", err)
	}
	const script = `"$1/secrets.sh" >&2; docker-compose -f "$1/compose.yaml" config --format json`
	text := sh(t, script, dir+"/compose")
	if sh(t, script, dir+"/compose") != text {
		t.Error("a second run of secrets.sh changes the secrets")
	}
	return decode[struct{ Services map[string]service }](t, strings.ReplaceAll(text, "$$", "$")).Services
}

// startS3 runs the command of the s3 service, and returns the bucket's directory.
func startS3(t *testing.T, s service) string {
	cmd := exec.Command(s.Entrypoint[0], s.Entrypoint[1:]...)
	cmd.Dir, cmd.Env = t.TempDir(), append(os.Environ(), s.environ()...)
	background(t, "s3", cmd)
	return cmd.Dir + "/scribe"
}

func TestCompose(t *testing.T) {
	services, e, mounted := composeServices(t), newEngine(t), t.TempDir()
	for name, s := range services {
		for _, p := range s.Ports {
			if p.HostIP != "127.0.0.1" {
				t.Errorf("%s publishes a port beyond loopback", name)
			}
		}
		for _, v := range s.Volumes {
			if v.Type == "bind" {
				sh(t, `install -D "$1" "$2"`, v.Source, mounted+v.Target)
			}
		}
	}
	for _, name := range []string{"node1", "node2", "node3"} {
		s, f := services[name], e.add(name)
		f.env, f.probe = s.environ(), s.Healthcheck.Test[1:]
		f.volume(s.Volumes[0].Target)
		f.volume(s.Tmpfs[0])
	}
	e.exercise(startS3(t, services["s3"]))

	file := mounted + "/etc/prometheus/prometheus.yml"
	monitorKey := e.folders[0].must("scribe key add prometheus --role monitor")
	// The service's entry point writes the access key to a file in its container.
	sh(t, `echo "$2" > "$1.key"; sed -i "s,/tmp/access.key,$1.key," "$1"`, file, monitorKey)
	sh(t, `promtool check config "$1"`, file)
	background(t, "prometheus", exec.Command("prometheus", "--config.file", file, "--storage.tsdb.path", t.TempDir()))
	testkit.AwaitSuccess(t, func() error {
		out, err := output(exec.Command("promtool", "query", "instant", "http://127.0.0.1:9090", `sum(up{job="scribe"})`))
		if !strings.Contains(out, "=> 3 ") {
			return fmt.Errorf("nodes that Prometheus reads: %s, %v", out, err)
		}
		return nil
	})
}
