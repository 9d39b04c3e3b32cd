//go:build packages && linux

package main

import (
	"fmt"
	"runtime"
	"syscall"
	"testing"
)

const (
	toml = "/etc/scribe/scribe.toml"
	// show prints a property of the service.
	show = "systemctl show scribe --value -p "
)

// TestPackages installs, upgrades and removes the two versions in /dist/1 and /dist/2. Each subtest
// gets a new machine.
func TestPackages(t *testing.T) {
	root, out := debianRoot(t), t.TempDir()
	build := func(t *testing.T, source, version, to string) {
		check(t, dist(options{source: source, out: out + "/" + to, platforms: "linux/" + runtime.GOARCH, version: version}))
	}
	build(t, "../../..", "v1.0.0", "1")
	// The second version's configuration has different comments, so that dpkg and rpm must handle a
	// conflict.
	source := t.TempDir()
	host(t, `cd ../..; git ls-files -zco --exclude-standard | tar -c --null -T - | (umask 077; tar -xm --no-same-permissions -C "$1")
		echo "gitdir: $(git rev-parse --absolute-git-dir)" > "$1/.git"`, source)
	t.Run("reproducible", func(t *testing.T) {
		defer syscall.Umask(syscall.Umask(0o077))
		t.Setenv("TZ", "Asia/Tokyo")
		build(t, source, "v1.0.0", "again")
		host(t, `cd "$1"; diff -r 1 again; cd 1; sha256sum -c SHA256SUMS`, out)
	})
	host(t, `echo '# new' >> "$1/deploy/package/scribe.toml"`, source)
	build(t, source, "v2.0.0", "2")
	for name, test := range map[string]func(*machine){"deb": testDeb, "rpm": testRPM, "purge": testPurge, "files": testFiles,
		"service": testService, "cluster": testCluster, "folder": testInitFolder, "full-disk": testFullDisk, "root": testRootsFiles} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(boot(t, root, out))
		})
	}
	t.Run("discovery", func(t *testing.T) {
		t.Parallel()
		testDiscovery(t, boot(t, root, out), boot(t, root, out), boot(t, root, out))
	})
}

func testDeb(m *machine) {
	m.follow("docs/getting-started/install.md", "install", "/dist/1")
	testLifecycle(m, "dpkg -i --force-confdef /dist/%d/*.deb", "apt-get remove -y scribe", toml)
}

// testRPM skips dependency checks, because rpm does not know what dpkg has installed.
func testRPM(m *machine) {
	m.run("rpm -K /dist/1/*.rpm; rpm -i --nodeps /dist/1/*.rpm; rpm -V --nodeps scribe")
	testLifecycle(m, "rpm -U --nodeps --oldpackage /dist/%d/*.rpm", "rpm -e scribe", toml+".rpmsave")
}

// testLifecycle continues after version 1 is installed.
func testLifecycle(m *machine, installs, remove, keptConfig string) {
	install := func(version int) string { return fmt.Sprintf(installs, version) }
	m.expect(show+"ActiveState;"+show+"UnitFileState; ls -A /var/lib/scribe", `^inactive\ndisabled$`)
	m.expect("stat -c '%U:%G %a' /var/lib/scribe "+toml, `^scribe:scribe 700\nroot:scribe 640$`)
	m.follow("docs/getting-started/install.md", "first-proof", "/")
	const proof = "scribe verify greeting --state /root/checkpoint"
	m.run(proof + "; echo '# mine' >> " + toml)
	m.editUnit("LimitNOFILE=4321")
	for _, version := range []int{2, 1} {
		m.run(install(version))
		m.expect("cd /proc/$("+show+"MainPID); ./exe --version; grep 'open files' limits", fmt.Sprintf(`(?s) v%d\.0\.0 .* 4321 `, version))
		m.run(proof + "; systemctl is-enabled scribe; grep '# mine' " + toml)
	}

	pid := m.run(show + "MainPID")
	m.expect("echo 'unknown = 1' >> "+toml+";"+install(2), "was not restarted")
	m.expect("sed -i /^unknown/d "+toml+";"+show+"MainPID", "^"+pid+"$")
	m.expect("systemctl stop scribe;"+install(1)+";"+show+"ActiveState", `\ninactive$`)

	m.expect("systemctl start scribe;"+remove+";"+show+"ActiveState", `\ninactive$`)
	m.expect("find /usr /etc/systemd/system/*.wants -name 'scribe*'; grep '# mine' "+keptConfig, "^# mine$")
	m.run(install(2) + "; systemctl start scribe;" + proof)
}

func testPurge(m *machine) {
	// typed purges on a terminal, and types the reply once the prompt appears.
	typed := func(input string) string {
		return `: > /tmp/screen; shown() { until grep -q "$1" /tmp/screen; do sleep 0.1; done; }
			{ shown 'permanently'; printf '` + input + `'; shown 'Script done'; } | script -qefc 'apt-get purge -y scribe' /tmp/screen`
	}
	const install = "dpkg -i /dist/1/*.deb; systemctl start scribe;"
	m.run(install + "scribe put greeting hello")
	for _, purge := range []string{typed(`no\n`), typed(`\n`), typed(""), "yes yes | dpkg --purge scribe",
		"echo yes | DEBIAN_FRONTEND=noninteractive script -qec 'dpkg --purge scribe' /dev/null"} {
		m.expect(purge, "/var/lib/scribe is kept")
		m.run("test ! -e /etc/scribe;" + install + "scribe verify greeting")
	}
	m.expect("systemctl stop scribe; flock /var/lib/scribe/LOCK dpkg --purge scribe", "a process uses")
	m.run(install + typed(`yes\n`) + "; test ! -e /var/lib/scribe; id scribe")
}

func testFiles(m *machine) {
	releases := history(m.T)
	for i, r := range releases[1:] {
		m.expect(fmt.Sprintf(`dpkg --compare-versions %s-1 lt %s-1; rpm --eval '%%{lua:print(rpm.vercmp("%[1]s", "%[2]s"))}'`,
			releases[i].packaged, r.packaged), "^-1$")
	}
	m.follow("docs/getting-started/install.md", "archive", "/dist/1")
	m.run(`cd /usr/local; grep $(sha256sum bin/scribe-node | cut -c-64) /dist/1/*.cdx.json; grep golang/github.com/spf13/cobra@ /dist/1/*.cdx.json
		cd share; grep '==== golang.org/x/sys/LICENSE' doc/scribe/copyright; grep aws-sdk-go-v2/NOTICE doc/scribe/copyright
		zgrep EXAMPLES man/man1/scribe-tier-copy.1.gz; zgrep SCRIBE_DATA_DIR man/man1/scribe-node.1.gz
		zgrep SCRIBE_ENDPOINT man/man1/scribe-put.1.gz; zgrep SCRIBE_TIER_S3_ENDPOINT man/man1/scribe-get.1.gz
		for f in bash-completion/completions/*; do source $f; done; complete -p scribe; complete -p scribe-node | grep -e --data-dir`)
	// systemd does not run while an image is being built.
	m.run(`unshare --mount sh -ec 'mount -t tmpfs none /run; dpkg -i /dist/1/*.deb; dpkg -i /dist/2/*.deb; dpkg --purge scribe'
		test ! -e /var/lib/scribe`)
}
