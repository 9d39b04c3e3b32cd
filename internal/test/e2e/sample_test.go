package e2e

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// sample is where examples run: a folder of its own, and a node with a few keys whose data is ./scribe-data there.
type sample struct {
	*scribe
	work  string
	env   []string // of shells and of further nodes
	store string   // what stands for s3://
	other string   // the address that stands for every machine but the node's; it answers 404
}

func newSample(t testing.TB, nodeEnv ...string) *sample {
	t.Helper()
	other := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(other.Close)
	s := &sample{work: t.TempDir(), store: "s3://", other: other.Listener.Addr().String()}
	s.scribe = start(t, options{dir: filepath.Join(s.work, "scribe-data"), env: append(small(), nodeEnv...)})
	s.env = append(small(), "PATH="+programs()+":"+os.Getenv("PATH"), "HOME="+s.work, "XDG_CONFIG_HOME="+s.work, "TMPDIR="+s.work,
		"SCRIBE_ENDPOINT="+s.url(""), "SCRIBE_TIER_S3_ENDPOINT="+other.URL, "SCRIBE_TIER_S3_PATH_STYLE=true",
		"SCRIBE_TIER_S3_ACCESS_KEY_ID=none", "SCRIBE_TIER_S3_SECRET_ACCESS_KEY=none", "AWS_EC2_METADATA_DISABLED=true")
	for _, key := range []string{"greeting", "docs/plan.pdf", "logs/1", "orders/0"} {
		s.put(key, `{"id":"0","item":"hello"}`)
	}
	return s
}

// rewrite turns the addresses, buckets and system paths of an example into the test's own. A URL that is left ends the test.
func (s *sample) rewrite(line string) string {
	s.t.Helper()
	line = regexp.MustCompile(`(\d+(\.\d+){3}|localhost|[\w.-]+\.[a-z]+):\d{4,5}`).ReplaceAllStringFunc(line, func(addr string) string {
		switch addr {
		case "127.0.0.1:8001", "localhost:8001", "10.0.0.1:8001":
			return s.addr
		case "127.0.0.1:9101": // metrics, which the example listens on
			return "127.0.0.1:0"
		}
		return s.other
	})
	for _, m := range regexp.MustCompile(`https?://([^/\s,'"]*)`).FindAllStringSubmatch(line, -1) {
		if m[1] != s.addr && m[1] != s.other {
			s.t.Fatalf("%s: %s is no server of this test", line, m[0])
		}
	}
	line = regexp.MustCompile(`([ :=])/(var|mnt|etc|root|srv|backups?|snapshots)\b`).ReplaceAllString(line, "${1}"+s.work+"/$2")
	return strings.NewReplacer("s3://", s.store, ".bin/", "").Replace(line)
}

func (s *sample) bash(ctx context.Context, script string) *exec.Cmd {
	const curl = `curl() { command curl --silent --show-error --fail-with-body "$@"; }; `
	cmd := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", curl+s.rewrite(script))
	cmd.Dir, cmd.Env, cmd.WaitDelay = s.work, append(cleanEnv(), s.env...), patience
	return cmd
}

// try runs a script, and returns its exit status and all that it has printed.
func (s *sample) try(script string) (code int, out string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), 2*patience)
	defer cancel()
	cmd := s.bash(ctx, script)
	b, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		s.t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), string(b)
}

// must runs a line that has to succeed. One that does not end by itself is stopped once it works.
func (s *sample) must(line string) string {
	s.t.Helper()
	switch {
	case regexp.MustCompile(`^(\w+=\S+ )*(\.bin/)?scribe-node( --|$)`).MatchString(line):
		line, _, _ = strings.Cut(line, " #")
		return s.until("  API      http", fmt.Sprintf("SCRIBE_DATA_DIR=%q %s --listen 127.0.0.1:0 --raft-listen 127.0.0.1:0", s.t.TempDir(), line))
	case strings.Contains(line, " --follow "):
		s.must("scribe put news 1; scribe verify news") // an audit that finds nothing new prints nothing
		return s.until("entries", line)
	}
	code, out := s.try(line)
	if code != 0 {
		s.t.Fatalf("%s: exit status %d\n%s", line, code, out)
	}
	return out
}

// until runs a program until it has printed text, and expects a clean end.
func (s *sample) until(text, line string) string {
	s.t.Helper()
	p := &scribe{t: s.t, cmd: s.bash(s.t.Context(), "exec env "+line), log: &output{}, done: make(chan struct{})}
	p.cmd.Stdout, p.cmd.Stderr = p.log, p.log
	if err := p.cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	go func() {
		_ = p.cmd.Wait() // the state says what became of it
		close(p.done)
	}()
	defer p.kill()
	p.awaitLine(text)
	p.stop()
	return p.log.String()
}

// addMember starts one more node, and waits until it is ready in its role.
func (s *sample) addMember(id int, learner bool) {
	s.t.Helper()
	start(s.t, options{args: []string{"--node-id", fmt.Sprint(id), "--join", s.addr},
		env: append(small(), fmt.Sprint("SCRIBE_CLUSTER_LEARNER=", learner))})
	eventually(s.t, func() string {
		_, out := s.try("scribe members --json")
		if !regexp.MustCompile(fmt.Sprintf(`"node_id":%d,[^}]*"voter":%t,"healthy":true[^}]*"lag":0`, id, !learner)).MatchString(out) {
			return out
		}
		return ""
	})
}
