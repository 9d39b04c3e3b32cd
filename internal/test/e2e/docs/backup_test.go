package docs

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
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

	raftPort string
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
	d.raftPort = raft
	d.here = strings.NewReplacer("10.0.0.", "127.0.78.", "10.1.0.", "127.0.79.", ":8001", ":"+http)
	for _, store := range []string{"SCRIBE_TIER_S3_", "SCRIBE_ERASURE_S3_"} {
		d.env = append(d.env, store+"ENDPOINT="+s3.Endpoint, store+"PATH_STYLE=true", store+"REGION="+s3.Region)
	}
	return d
}

func (d *backupDrill) command(machine string, lines ...string) *exec.Cmd {
	cmd := exec.Command("bash", "-c", "set -e\n"+d.here.Replace(spellOutPorts(strings.Join(lines, "\n"), d.raftPort)))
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

// launch starts a node with a documented command. It repeats the folder's addresses, which e2e.Launch
// would override.
func (d *backupDrill) launch(machine, line, host string) *e2e.Process {
	line += " --listen " + host + ":8001 --raft-listen " + host + ":" + d.raftPort
	return e2e.Launch(d.t, e2e.Options{Cwd: filepath.Join(d.work, machine), Args: strings.Fields(d.here.Replace(line))[1:], Env: d.env})
}

func (d *backupDrill) awaitReady(ca string, addrs ...string) {
	for _, addr := range addrs {
		e2e.Eventually(d.t, func() string {
			if out, err := d.command("", "curl -fsS --cacert "+ca+" https://"+addr+":8001/readyz").CombinedOutput(); err != nil {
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
	d.shell("", "scribe init --name payments --nodes "+strings.Join(members, ",")+
		" --archive s3://acme-archive/payments --key-store s3://acme-keys/payments", "mv payments/secrets .")
	for i, host := range members {
		d.launch("", fmt.Sprintf("scribe-node --config payments/node%d/scribe.toml", i+1), host)
	}
	d.awaitReady("secrets/ca.pem", members...)
	d.shell("", e2e.Commands(t, backupPage, "backup-setup")...)
	d.shell("", "scribe index add city --prefix orders/ --field city", "{ echo id,city; seq -f %g,Oslo 20; } > rows.csv",
		"scribe import rows.csv --key 'orders/{id}'", "scribe import rows.csv --key 'people/{id}' --subject 'person-{id}'",
		"scribe seal; scribe tier", "for n in 1 2 3; do scribe tier evict --endpoint https://10.0.0.$n:8001; done")
	nightly := e2e.Commands(t, backupPage, "backup-nightly")
	d.shell("", nightly...)

	d.shell("", "mkdir rehearsal; cp -r secrets erasures.ndjson backup-access.key rehearsal")
	lines := e2e.Commands(t, backupPage, "backup-rehearse")
	d.shell("rehearsal", lines[:2]...)
	rehearsal := d.launch("rehearsal", lines[2], "10.1.0.1")
	d.awaitReady("rehearsal/rehearsal/ca.pem", "10.1.0.1")
	d.shell("rehearsal", append(lines[3:], "scribe get people/1", "test $(scribe index query city --eq Oslo --verifier-key restored.pub | grep -c orders/) = 20",
		"scribe erase person-1 --yes")...)
	if out, err := d.command("rehearsal", nightly...).CombinedOutput(); err == nil || !strings.Contains(string(out), "--take-over") {
		t.Fatalf("production's job against the rehearsal: %v\n%s", err, out)
	}
	rehearsal.Kill()
	d.shell("", nightly...)
}
