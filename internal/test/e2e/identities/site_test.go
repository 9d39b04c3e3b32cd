//go:build identities

package identities

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// A shell runs commands in a directory.
type shell struct {
	t   *testing.T
	dir string
	env []string
}

// newShell returns a shell in a new directory. The settings of the user who runs the test must not
// lead a program to another server, so it inherits only PATH.
func newShell(t *testing.T, env ...string) *shell {
	dir := t.TempDir()
	return &shell{t, dir, append(env, "HOME="+dir, "PATH="+e2e.BinDir()+":"+os.Getenv("PATH"), "AWS_EC2_METADATA_DISABLED=true")}
}

func (s *shell) file(name string) string { return filepath.Join(s.dir, name) }

func (s *shell) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Env = s.dir, s.env
	return cmd
}

func (s *shell) try(lines ...string) (string, error) {
	out, err := s.command("bash", "-e", "-o", "pipefail", "-c", strings.Join(lines, "\n")).CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

func (s *shell) run(lines ...string) string {
	s.t.Helper()
	out, err := s.try(lines...)
	if err != nil {
		s.t.Fatalf("%q: %v\n%s", lines, err, out)
	}
	return out
}

// wantFailure checks that a script fails for the given reason.
func (s *shell) wantFailure(reason string, lines ...string) {
	s.t.Helper()
	if out, err := s.try(lines...); err == nil || !strings.Contains(out, reason) {
		s.t.Errorf("%q: %v, want a failure with %q:\n%s", lines, err, reason, out)
	}
}

// A site is a protected node with TLS, and its admin's shell. The shell's directory stands for
// /etc/scribe.
type site struct {
	*shell
	page     string // whose blocks it runs
	node     *e2e.Process
	addr     string
	master   e2e.MasterKeyFile
	examples []string // pairs of a name or address in the page, and its replacement
}

func startSite(t *testing.T, page string) *site {
	s := &site{page: page, addr: e2e.FreePorts(t, 1)[0], master: e2e.NewMasterKeyFile(t)}
	s.shell = newShell(t, "SCRIBE_ENDPOINT=https://"+s.addr, "SCRIBE_CA_FILE=certs/ca.pem",
		"SCRIBE_CERT_FILE=certs/admin.pem", "SCRIBE_KEY_FILE=certs/admin-key.pem")
	s.examples = []string{"/etc/scribe", s.dir}

	s.run("scribe certs ca", "scribe certs node node 127.0.0.1 ledger.example.com", "scribe certs operator admin")
	s.restartNode("")
	s.run("scribe key add admin --role admin --to admin.key")
	s.env = append(s.env, "SCRIBE_KEY_FROM=admin.key")
	return s
}

// restartNode starts the node with the given configuration file, after stopping it if it runs.
func (s *site) restartNode(config string) {
	if s.node != nil {
		s.node.Stop()
	}
	o := e2e.TLSOptions(s.file("certs"), "node")
	o.Dir, o.Env = s.file("data"), []string{s.master.Env()}
	o.Args = append(o.Args, "--listen", s.addr, "--config", e2e.SaveText(s.t, s.file("scribe.toml"), config))
	s.node = e2e.StartTLS(s.t, o)
}

// localize replaces the examples in text, and checks that no address outside loopback remains.
func (s *site) localize(text string) string {
	s.t.Helper()
	text = strings.NewReplacer(s.examples...).Replace(text)
	e2e.WantLoopback(s.t, text)
	if urls := exampleURL.FindAllString(text, -1); urls != nil {
		s.t.Fatalf("the test has no server for %q", urls)
	}
	return text
}

var exampleURL = regexp.MustCompile(`://\S*example\S*`)

// block returns the page's blocks with the given mark, localized.
func (s *site) block(mark string) string {
	s.t.Helper()
	lines := e2e.Commands(s.t, s.page, mark)
	if len(lines) == 0 {
		s.t.Fatalf("%s has no block %s", s.page, mark)
	}
	return s.localize(strings.Join(lines, "\n") + "\n")
}

// wantWriter checks that the access key with the given name wrote the newest version of key.
func (s *site) wantWriter(key, name string) {
	s.t.Helper()
	if out := s.run("scribe history --json " + key); !strings.Contains(out, `"principal":"`+name+`"`) {
		s.t.Errorf("%s was not written by %s: %s", key, name, out)
	}
}

// awaitPort waits until a program listens. Its output is logged if the test fails.
func awaitPort(t *testing.T, p *e2e.Process, addr string) {
	t.Helper()
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%s wrote:\n%s", p.Cmd, p.Log.Tail(3<<10))
		}
	})
	e2e.Eventually(t, func() string {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			return err.Error()
		}
		conn.Close()
		return ""
	})
}
