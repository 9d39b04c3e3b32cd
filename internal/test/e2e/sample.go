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

// A Sample is the environment for documented examples: a working directory and a node with a few
// keys in ./scribe-data.
type Sample struct {
	*Process
	Work  string
	Env   []string // for shells and additional nodes
	Store string   // replaces s3://
	other string   // replaces the addresses of all other machines; responds with 404
}

func NewSample(t testing.TB, nodeEnv ...string) *Sample {
	t.Helper()
	other := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(other.Close)
	s := &Sample{Work: t.TempDir(), Store: "s3://", other: other.Listener.Addr().String()}
	s.Process = Start(t, Options{Dir: filepath.Join(s.Work, "scribe-data"), Env: append(SmallFiles(), nodeEnv...)})
	s.Env = append(SmallFiles(), "PATH="+BinDir()+":"+os.Getenv("PATH"), "HOME="+s.Work, "XDG_CONFIG_HOME="+s.Work, "TMPDIR="+s.Work,
		"SCRIBE_ENDPOINT="+s.URL(""), "SCRIBE_TIER_S3_ENDPOINT="+other.URL, "SCRIBE_TIER_S3_PATH_STYLE=true",
		"SCRIBE_TIER_S3_ACCESS_KEY_ID=none", "SCRIBE_TIER_S3_SECRET_ACCESS_KEY=none", "AWS_EC2_METADATA_DISABLED=true")
	for _, key := range []string{"greeting", "docs/plan.pdf", "logs/1", "orders/0"} {
		s.Put(key, `{"id":"0","item":"hello"}`)
	}
	return s
}

// ErasureFor returns the environment of a node on which commands can use subjects, tenants' holds
// and retentions, if they do.
func ErasureFor(t testing.TB, commands any) []string {
	needsKeyStore := regexp.MustCompile(`(?i)subject|tenant (hold|retention)`).MatchString(fmt.Sprint(commands))
	if !needsKeyStore {
		return nil
	}
	return []string{NewMasterKeyFile(t).Env()}
}

// rewrite replaces the addresses, buckets and system paths in an example with the test's own. Any
// remaining foreign URL fails the test.
func (s *Sample) rewrite(line string) string {
	s.T.Helper()
	line = regexp.MustCompile(`(\d+(\.\d+){3}|localhost|[\w.-]+\.[a-z]+):\d{4,5}`).ReplaceAllStringFunc(line, func(addr string) string {
		switch addr {
		case "127.0.0.1:8001", "localhost:8001", "10.0.0.1:8001":
			return s.Addr
		case "127.0.0.1:9101": // the metrics listener of an example
			return "127.0.0.1:0"
		}
		return s.other
	})
	for _, m := range regexp.MustCompile(`https?://([^/\s,'"]*)`).FindAllStringSubmatch(line, -1) {
		if m[1] != s.Addr && m[1] != s.other {
			s.T.Fatalf("%s: %s is not a server of this test", line, m[0])
		}
	}
	line = regexp.MustCompile(`([ :=])/(var|mnt|etc|root|srv|backups?|snapshots)\b`).ReplaceAllString(line, "${1}"+s.Work+"/$2")
	return strings.NewReplacer("s3://", s.Store, ".bin/", "").Replace(line)
}

func (s *Sample) bash(ctx context.Context, script string) *exec.Cmd {
	const curl = `curl() { command curl --silent --show-error --fail-with-body "$@"; }; `
	cmd := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", curl+s.rewrite(script))
	cmd.Dir, cmd.Env, cmd.WaitDelay = s.Work, append(CleanEnv(), s.Env...), WaitTimeout
	return cmd
}

// Try runs a script and returns its exit status and combined output.
func (s *Sample) Try(script string) (code int, out string) {
	s.T.Helper()
	ctx, cancel := context.WithTimeout(s.T.Context(), 2*WaitTimeout)
	defer cancel()
	cmd := s.bash(ctx, script)
	b, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		s.T.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), string(b)
}

// MustRun runs a line that must succeed. A long-running command is stopped once it is working.
func (s *Sample) MustRun(line string) string {
	s.T.Helper()
	switch {
	case regexp.MustCompile(`^(\w+=\S+ )*(\.bin/)?scribe-node( --|$)`).MatchString(line):
		line, _, _ = strings.Cut(line, " #")
		return s.runUntil("  API      http", fmt.Sprintf("SCRIBE_DATA_DIR=%q %s --listen 127.0.0.1:0 --raft-listen 127.0.0.1:0", s.T.TempDir(), line))
	case strings.HasPrefix(line, "scribe gateway "):
		return s.runUntil("http://", line+" --listen 127.0.0.1:0")
	case strings.HasPrefix(line, "scribe forward "):
		// The example's receiver becomes the node, which rejects the first batch.
		return s.runUntil(`"first_id"`, line)
	case strings.Contains(line, " --follow "):
		// an audit prints nothing unless there are new entries
		s.MustRun("scribe put news 1; scribe verify news")
		return s.runUntil("entries", line)
	}
	code, out := s.Try(line)
	if code != 0 {
		s.T.Fatalf("%s: exit status %d\n%s", line, code, out)
	}
	return out
}

// runUntil runs a command until it prints text, then stops it and expects a clean exit.
func (s *Sample) runUntil(text, line string) string {
	s.T.Helper()
	p := LaunchProgram(s.T, s.bash(s.T.Context(), "exec env "+line))
	defer p.Kill()
	p.AwaitLine(text)
	p.Stop()
	return p.Log.String()
}

// AddMember starts one more node, and waits until it is ready in its role.
func (s *Sample) AddMember(id int, learner bool) {
	s.T.Helper()
	Start(s.T, Options{Args: []string{"--node-id", fmt.Sprint(id), "--join", s.Addr},
		Env: append(SmallFiles(), fmt.Sprint("SCRIBE_CLUSTER_LEARNER=", learner))})
	Eventually(s.T, func() string {
		_, out := s.Try("scribe members --json")
		if !regexp.MustCompile(fmt.Sprintf(`"node_id":%d,[^}]*"voter":%t,"healthy":true[^}]*"lag":0`, id, !learner)).MatchString(out) {
			return out
		}
		return ""
	})
}
