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

// A sample is the environment for documented examples: a working directory and a node with a few
// keys in ./scribe-data.
type sample struct {
	*process
	work  string
	env   []string // for shells and additional nodes
	store string   // replaces s3://
	other string   // replaces the addresses of all other machines; responds with 404
}

func newSample(t testing.TB, nodeEnv ...string) *sample {
	t.Helper()
	other := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(other.Close)
	s := &sample{work: t.TempDir(), store: "s3://", other: other.Listener.Addr().String()}
	s.process = start(t, options{dir: filepath.Join(s.work, "scribe-data"), env: append(smallFiles(), nodeEnv...)})
	s.env = append(smallFiles(), "PATH="+binDir()+":"+os.Getenv("PATH"), "HOME="+s.work, "XDG_CONFIG_HOME="+s.work, "TMPDIR="+s.work,
		"SCRIBE_ENDPOINT="+s.url(""), "SCRIBE_TIER_S3_ENDPOINT="+other.URL, "SCRIBE_TIER_S3_PATH_STYLE=true",
		"SCRIBE_TIER_S3_ACCESS_KEY_ID=none", "SCRIBE_TIER_S3_SECRET_ACCESS_KEY=none", "AWS_EC2_METADATA_DISABLED=true")
	for _, key := range []string{"greeting", "docs/plan.pdf", "logs/1", "orders/0"} {
		s.put(key, `{"id":"0","item":"hello"}`)
	}
	return s
}

// erasureFor returns the environment of a node on which commands can use subjects, if they do.
func erasureFor(t testing.TB, commands any) []string {
	if !strings.Contains(strings.ToLower(fmt.Sprint(commands)), "subject") {
		return nil
	}
	return []string{newMasterKeyFile(t).env()}
}

// rewrite replaces the addresses, buckets and system paths in an example with the test's own. Any
// remaining foreign URL fails the test.
func (s *sample) rewrite(line string) string {
	s.t.Helper()
	line = regexp.MustCompile(`(\d+(\.\d+){3}|localhost|[\w.-]+\.[a-z]+):\d{4,5}`).ReplaceAllStringFunc(line, func(addr string) string {
		switch addr {
		case "127.0.0.1:8001", "localhost:8001", "10.0.0.1:8001":
			return s.addr
		case "127.0.0.1:9101": // the metrics listener of an example
			return "127.0.0.1:0"
		}
		return s.other
	})
	for _, m := range regexp.MustCompile(`https?://([^/\s,'"]*)`).FindAllStringSubmatch(line, -1) {
		if m[1] != s.addr && m[1] != s.other {
			s.t.Fatalf("%s: %s is not a server of this test", line, m[0])
		}
	}
	line = regexp.MustCompile(`([ :=])/(var|mnt|etc|root|srv|backups?|snapshots)\b`).ReplaceAllString(line, "${1}"+s.work+"/$2")
	return strings.NewReplacer("s3://", s.store, ".bin/", "").Replace(line)
}

func (s *sample) bash(ctx context.Context, script string) *exec.Cmd {
	const curl = `curl() { command curl --silent --show-error --fail-with-body "$@"; }; `
	cmd := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", curl+s.rewrite(script))
	cmd.Dir, cmd.Env, cmd.WaitDelay = s.work, append(cleanEnv(), s.env...), waitTimeout
	return cmd
}

// try runs a script and returns its exit status and combined output.
func (s *sample) try(script string) (code int, out string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), 2*waitTimeout)
	defer cancel()
	cmd := s.bash(ctx, script)
	b, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		s.t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), string(b)
}

// mustRun runs a line that must succeed. A long-running command is stopped once it is working.
func (s *sample) mustRun(line string) string {
	s.t.Helper()
	switch {
	case regexp.MustCompile(`^(\w+=\S+ )*(\.bin/)?scribe-node( --|$)`).MatchString(line):
		line, _, _ = strings.Cut(line, " #")
		return s.runUntil("  API      http", fmt.Sprintf("SCRIBE_DATA_DIR=%q %s --listen 127.0.0.1:0 --raft-listen 127.0.0.1:0", s.t.TempDir(), line))
	case strings.Contains(line, " --follow "):
		// an audit prints nothing unless there are new entries
		s.mustRun("scribe put news 1; scribe verify news")
		return s.runUntil("entries", line)
	}
	code, out := s.try(line)
	if code != 0 {
		s.t.Fatalf("%s: exit status %d\n%s", line, code, out)
	}
	return out
}

// runUntil runs a command until it prints text, then stops it and expects a clean exit.
func (s *sample) runUntil(text, line string) string {
	s.t.Helper()
	p := &process{t: s.t, cmd: s.bash(s.t.Context(), "exec env "+line), log: &output{}, done: make(chan struct{})}
	p.cmd.Stdout, p.cmd.Stderr = p.log, p.log
	if err := p.cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	go func() {
		_ = p.cmd.Wait() // the result is in ProcessState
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
		env: append(smallFiles(), fmt.Sprint("SCRIBE_CLUSTER_LEARNER=", learner))})
	eventually(s.t, func() string {
		_, out := s.try("scribe members --json")
		if !regexp.MustCompile(fmt.Sprintf(`"node_id":%d,[^}]*"voter":%t,"healthy":true[^}]*"lag":0`, id, !learner)).MatchString(out) {
			return out
		}
		return ""
	})
}
