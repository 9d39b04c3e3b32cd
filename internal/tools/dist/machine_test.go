//go:build packages && linux

package main

import (
	"cmp"
	"context"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"
)

var (
	mirror   = flag.String("mirror", "", "the Debian mirror; by default apt's")
	suite    = flag.String("suite", "bookworm", "the Debian release")
	keptRoot = flag.String("root", "", "absolute name of a folder that keeps the Debian root between runs")
)

// timeout limits every command and every wait.
const timeout = 2 * time.Minute

// host runs a script on this machine, with args as $1 and so on.
func host(t *testing.T, script string, args ...string) string {
	t.Helper()
	out, err := exec.Command("sh", append([]string{"-ec", "PATH=$PATH:/usr/sbin; " + script, "sh"}, args...)...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", script, args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// debianRoot returns a pristine minimal Debian root.
func debianRoot(t *testing.T) string {
	if os.Geteuid() != 0 {
		t.Fatal("this test needs root")
	}
	root := cmp.Or(*keptRoot, t.TempDir())
	if _, err := os.Stat(root + "/usr/bin/rpm"); err == nil {
		return root
	}
	from := *mirror
	if from == "" {
		from = host(t, `apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -n 1`)
	}
	if from == "" {
		t.Fatal("apt knows no Debian mirror; run make packages PACKAGES='-mirror URL'")
	}
	host(t, `debootstrap --variant=minbase --include=systemd,dbus,rpm "$@"`, *suite, root, from)
	return root
}

// A machine is a copy of a root that runs systemd. Its only network is a private loopback.
type machine struct {
	*testing.T
	pid string // of its systemd process
}

// bootScript hides the host's /run, and all cgroups but the machine's own, from systemd-nspawn.
const bootScript = `mount -t tmpfs none /sys/fs/cgroup; mount -t cgroup2 none /sys/fs/cgroup; mount -t tmpfs none /run
exec systemd-nspawn --quiet --boot --directory "$1" --bind-ro "$2:/dist" --machine scribe-test --private-network \
  --register=no --keep-unit --link-journal=no --resolv-conf=off --console=read-only`

// boot starts a machine with the directory dist mounted at /dist.
func boot(t *testing.T, root, dist string) *machine {
	dir := filepath.Join(t.TempDir(), "root")
	host(t, `cp -a "$@"; chmod 755 "$2"; rm "$2/etc/apt/sources.list"`, root, dir)
	group := host(t, `mktemp -d "$(findmnt -nfo TARGET -t cgroup2)$(sed -n 's/^0:://p' /proc/self/cgroup)/scribe-test-XXXXXX"`)
	t.Cleanup(func() {
		host(t, `while grep -q 'populated 1' "$1/cgroup.events"; do sleep 0.1; done; find "$1" -depth -type d -delete`, group)
	})
	check(t, os.Chmod(group, 0o755))
	fd, err := os.Open(group)
	check(t, err)
	defer fd.Close()

	var console strings.Builder
	cmd := exec.Command("unshare", "--cgroup", "--pid", "--mount-proc", "--kill-child", "sh", "-ec", bootScript, "sh", dir, dist)
	cmd.Stdout, cmd.Stderr = &console, &console
	cmd.SysProcAttr = &syscall.SysProcAttr{UseCgroupFD: true, CgroupFD: int(fd.Fd()), Pdeathsig: syscall.SIGKILL}
	check(t, cmd.Start())
	ended := make(chan struct{})
	go func() { _ = cmd.Wait(); close(ended) }()
	m := &machine{T: t}
	t.Cleanup(func() {
		if t.Failed() && m.pid != "" {
			journal, _ := m.try("journalctl -u scribe -n 40 -o cat")
			t.Log(journal)
		}
		_ = cmd.Process.Kill() // It may already have exited.
		<-ended
	})
	for late := time.After(timeout); m.pid == ""; {
		select {
		case <-ended:
			t.Fatalf("the machine has not booted:\n%s", &console)
		case <-late:
			t.Fatal("systemd has not started")
		case <-time.After(100 * time.Millisecond):
			pids, _ := os.ReadFile(group + "/payload/init.scope/cgroup.procs") // missing at first
			m.pid, _, _ = strings.Cut(string(pids), "\n")
		}
	}
	m.await("systemctl is-active multi-user.target")
	return m
}

// try runs a script in the machine, up to the first command that fails.
func (m *machine) try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "nsenter", "--target", m.pid, "--all", "--root", "--wd", "bash", "-ec", script)
	cmd.Env, cmd.WaitDelay = []string{"PATH=/usr/local/bin:/usr/sbin:/usr/bin", "HOME=/root", "AWS_EC2_METADATA_DISABLED=true"}, time.Second
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

func (m *machine) run(script string) string {
	m.Helper()
	out, err := m.try(script)
	if err != nil {
		m.Fatalf("%s: %v\n%s", script, err, out)
	}
	return out
}

// expect runs a script whose output must match a pattern.
func (m *machine) expect(script, pattern string) {
	m.Helper()
	if out := m.run(script); !regexp.MustCompile(pattern).MatchString(out) {
		m.Fatalf("%s: want %s, got\n%s", script, pattern, out)
	}
}

// await repeats a script until it succeeds.
func (m *machine) await(script string) {
	m.Helper()
	for began := time.Now(); time.Since(began) < timeout; time.Sleep(200 * time.Millisecond) {
		if _, err := m.try(script); err == nil {
			return
		}
	}
	m.run(script)
}

// follow runs a command block from the docs in a directory.
func (m *machine) follow(name, mark, dir string) {
	m.Helper()
	page, err := os.ReadFile("../../../" + name)
	check(m.T, err)
	block := regexp.MustCompile("(?s)<!-- test:" + mark + " -->\n```console\n(.*?)```").FindSubmatch(page)
	if block == nil {
		m.Fatalf("the manual has no block %s", mark)
	}
	m.Log(m.run("cd " + dir + "\n" + string(block[1])))
}
