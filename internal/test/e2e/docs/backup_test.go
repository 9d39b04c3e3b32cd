package docs

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const backupPage = "docs/operations/backup.md"

// A backupDrill runs the commands of the backup page. The documented addresses are mapped to loopback,
// and each machine is a directory.
type backupDrill struct {
	t    *testing.T
	work string
	env  []string
	here *strings.Replacer
}

func newBackupDrill(t *testing.T) *backupDrill {
	s3 := s3test.Start(t)
	for _, name := range []string{"acme-archive", "acme-keys", "acme-backup"} {
		testkit.NoError(t, s3.MakeBucket(t.Context(), name, false))
	}
	ports := e2e.FreePorts(t, 2)
	_, http, _ := net.SplitHostPort(ports[0])
	_, raft, _ := net.SplitHostPort(ports[1])
	d := &backupDrill{t: t, work: t.TempDir(), env: []string{"AWS_ACCESS_KEY_ID=" + s3.AccessKey, "AWS_SECRET_ACCESS_KEY=" + s3.SecretKey,
		"AWS_EC2_METADATA_DISABLED=true"}}
	d.here = strings.NewReplacer("10.0.0.", "127.0.78.", "10.1.0.", "127.0.79.", ":8001", ":"+http, ":9001", ":"+raft, "/var/lib/scribe", "data")
	for _, store := range []string{"SCRIBE_TIER_S3_", "SCRIBE_ERASURE_S3_"} {
		d.env = append(d.env, store+"ENDPOINT="+s3.Endpoint, store+"PATH_STYLE=true", store+"REGION="+s3.Region)
	}
	return d
}

func (d *backupDrill) command(machine string, lines ...string) *exec.Cmd {
	cmd := exec.Command("bash", "-c", "set -e\n"+d.here.Replace(strings.Join(lines, "\n")))
	cmd.Dir = filepath.Join(d.work, machine)
	cmd.Env = append(append(e2e.CleanEnv(), d.env...), "PATH="+e2e.BinDir()+":"+os.Getenv("PATH"), "HOME="+cmd.Dir, "XDG_CONFIG_HOME="+cmd.Dir)
	return cmd
}

// shell runs commands that must succeed. The operator's machine is "".
func (d *backupDrill) shell(machine string, lines ...string) string {
	d.t.Helper()
	out, err := d.command(machine, lines...).CombinedOutput()
	if err != nil {
		d.t.Fatalf("%v\n%s\n%s", err, strings.Join(lines, "\n"), out)
	}
	return string(out)
}

// prepare creates a machine with the page's configuration. A prefix other than "payments" also removes
// cluster.initial.
func (d *backupDrill) prepare(machine, addr, ledger, prefix string, id int) {
	d.shell("", fmt.Sprintf("mkdir %[1]s; scribe certs node %[1]s %[2]s --ledger %[3]s --node-id %[4]d; cp ca.pem *.key %[1]s; "+
		"cp certs/%[1]s.pem %[1]s/node.pem; cp certs/%[1]s-key.pem %[1]s/node-key.pem", machine, addr, ledger, id))
	toml := strings.NewReplacer(`name = "payments"`, `name = "`+ledger+`"`, `prefix = "payments"`, `prefix = "`+prefix+`"`).Replace(
		d.here.Replace(strings.Join(e2e.Commands(d.t, backupPage, "backup-toml"), "\n")))
	if prefix != "payments" {
		toml = regexp.MustCompile("initial = .*").ReplaceAllString(toml, "")
	}
	for _, name := range []string{"scribe.toml", "rehearsal.toml"} {
		testkit.NoError(d.t, os.WriteFile(filepath.Join(d.work, machine, name), []byte(toml), 0o600))
	}
}

func (d *backupDrill) launch(machine, line string, n int) *e2e.Process {
	args := strings.Fields(d.here.Replace(strings.ReplaceAll(line, "$n", fmt.Sprint(n))))[1:]
	return e2e.Launch(d.t, e2e.Options{Cwd: filepath.Join(d.work, machine), Args: args, Env: d.env})
}

func (d *backupDrill) awaitReady(addrs ...string) {
	for _, addr := range addrs {
		e2e.Eventually(d.t, func() string {
			if out, err := d.command("", "curl -fsS --cacert ca.pem https://"+addr+":8001/readyz").CombinedOutput(); err != nil {
				return string(out)
			}
			return ""
		})
	}
}

// TestBackupPage backs up three nodes with TLS, subjects, an index and evicted segments, and rehearses
// a restore beside them.
func TestBackupPage(t *testing.T) {
	t.Parallel()
	d, members := newBackupDrill(t), []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"}
	d.shell("", "scribe certs ca; cp certs/ca.pem .; scribe key new admin-access.key; umask 077; head -c 32 /dev/urandom | base64 > master.key")
	for i, addr := range members {
		d.prepare(fmt.Sprint("old", i+1), addr, "payments", "payments", i+1)
		d.launch(fmt.Sprint("old", i+1),
			"scribe-node --config scribe.toml --node-id $n --listen 10.0.0.$n:8001 --raft-listen 10.0.0.$n:9001 --admin-key-file admin-access.key", i+1)
	}
	d.awaitReady(members...)
	d.shell("", e2e.Commands(t, backupPage, "backup-setup")...)
	d.shell("", "scribe index add city --prefix orders/ --field city", "{ echo id,city; seq -f %g,Oslo 20; } > rows.csv",
		"scribe import rows.csv --key 'orders/{id}'", "scribe import rows.csv --key 'people/{id}' --subject 'person-{id}'",
		"scribe seal; scribe tier", "for n in 1 2 3; do scribe tier evict --endpoint https://10.0.0.$n:8001; done")
	nightly := e2e.Commands(t, backupPage, "backup-nightly")
	d.shell("", nightly...)

	d.prepare("rehearsal", "10.1.0.1", "rehearsal", "rehearsal", 1)
	d.shell("", "cp ledger.pub erasures.ndjson rehearsal")
	lines := e2e.Commands(t, backupPage, "backup-rehearse")
	d.shell("rehearsal", lines[:2]...)
	rehearsal := d.launch("rehearsal", lines[2], 1)
	d.awaitReady("10.1.0.1")
	d.shell("rehearsal", append(lines[3:], "scribe get people/1", "test $(scribe index query city --eq Oslo --verifier-key restored.pub | grep -c orders/) = 20",
		"scribe erase person-1 --yes")...)
	if out, err := d.command("rehearsal", nightly...).CombinedOutput(); err == nil || !strings.Contains(string(out), "--take-over") {
		t.Fatalf("production's job against the rehearsal: %v\n%s", err, out)
	}
	rehearsal.Kill()
	d.shell("", nightly...)
}
