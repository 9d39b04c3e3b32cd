//go:build packages && linux

package main

import (
	"strconv"
	"strings"
	"testing"
)

// editUnit is equivalent to systemctl edit.
func (m *machine) editUnit(lines string) {
	m.run(`d=/etc/systemd/system/scribe.service.d; mkdir -p $d; printf '[Service]\n` + lines + `\n' > $d/override.conf; systemctl daemon-reload`)
}

// installWatched installs the package with a short watchdog timeout.
func (m *machine) installWatched() {
	m.run("dpkg -i /dist/1/*.deb")
	m.editUnit("WatchdogSec=6s")
}

// outlivesWatchdog waits until the current process has survived twice the watchdog timeout.
func (m *machine) outlivesWatchdog() {
	m.Helper()
	pid, fed := m.run(show+"MainPID"), m.run(show+"WatchdogTimestampMonotonic")
	m.await("(( $(" + show + "WatchdogTimestampMonotonic) > " + fed + " + 12000000 ))")
	m.expect(show+"MainPID", "^"+pid+"$")
	m.Log(m.run(show + "StatusText"))
}

func testService(m *machine) {
	m.installWatched()
	m.expect("systemd-analyze verify scribe.service", "^$")
	m.Log(m.run("set -o pipefail; systemd-analyze security --threshold=15 scribe.service | tail -n 1"))
	m.expect("systemctl start scribe;"+show+"StatusText", "^node 1, leader$")
	m.expect("cat /proc/$("+show+"MainPID)/status", `(?s)CapBnd:\s0+\n.*NoNewPrivs:\s1`)
	m.expect("! nsenter --mount --target $("+show+"MainPID) touch /var/lib/other", "Read-only")
	m.run("scribe put k v; scribe seal; scribe tier; scribe scrub")
	m.expect("! journalctl -u scribe | grep -E 'WARN|ERROR'", "^$")

	m.run(`sed -i 's/^#level.*/level = "debug"/' ` + toml + "; systemctl reload scribe")
	m.await("journalctl -u scribe | grep reloaded.*debug")

	// A frozen process is killed with a stack dump, and restarted.
	m.run("kill -STOP $(" + show + "MainPID)")
	m.await(show + "NRestarts | grep -x 1; systemctl is-active scribe")
	m.expect("scribe verify k; journalctl -u scribe", `(?s)Watchdog timeout.*runLoop`)

	// The unit overrides that the docs suggest work.
	m.editUnit(`ReadWritePaths=/mnt/ledger\nCapabilityBoundingSet=CAP_NET_BIND_SERVICE\nAmbientCapabilities=CAP_NET_BIND_SERVICE
Environment=SCRIBE_DATA_DIR=/mnt/ledger SCRIBE_LISTEN_ADDR=127.0.0.1:80 SCRIBE_LOG_FILE=/var/log/scribe/node.log`)
	m.run("install -d -o scribe /mnt/ledger; systemctl restart scribe; scribe --endpoint 127.0.0.1:80 put k v")

	m.run("echo 'unknown = 1' >> " + toml + "; ! systemctl reload scribe")
	m.run("systemctl is-active scribe; ! systemctl restart scribe")
	m.expect(show+"SubState;"+show+"ExecMainStatus", `^failed\n2$`) // not auto-restart
}

// The first node blocks neither systemctl nor dpkg. The watchdog does not kill it, nor a node
// without a leader.
func testCluster(m *machine) {
	m.installWatched()
	m.run(`sed -i 's/^#expect.*/initial = "1=127.0.0.1:9001,2=127.0.0.1:9002,3=127.0.0.1:9003"/' ` + toml + "; systemctl start scribe")
	m.run("dpkg -i --force-confdef /dist/2/*.deb")
	m.expect("/proc/$("+show+"MainPID)/exe --version;"+show+"StatusText", `v2.0.0 .*\nnot ready: `)
	m.outlivesWatchdog()
	m.run("for i in 2 3; do systemd-run --unit other$i scribe-node --config " + toml +
		" --node-id $i --data-dir /root/$i --listen 127.0.0.1:800$i --raft-listen 127.0.0.1:900$i; done")
	m.await(show + "StatusText | grep ^node")
	m.run("scribe put k v; scribe verify k; systemctl stop other2 other3")
	m.await(show + "StatusText | grep 'not ready'")
	m.outlivesWatchdog()
}

// The folders of scribe init start unchanged as the service, with their data in the service's directory.
// The stores are folders, which the unit must be allowed to write.
func testInitFolder(m *machine) {
	const asAdmin = "export SCRIBE_ENDPOINT=https://127.0.0.1:8001 SCRIBE_CA_FILE=/root/payments/public/ca.pem " +
		"SCRIBE_KEY_FROM=/root/payments/secrets/admin-access.key;"
	m.run("dpkg -i /dist/1/*.deb; install -d -o scribe /mnt/stores")
	m.editUnit("ReadWritePaths=/mnt/stores")
	m.run("cd /root; scribe init --name payments --nodes 127.0.0.1 --archive /mnt/stores/archive --key-store /mnt/stores/keys")

	m.follow("docs/getting-started/install.md", "folder", "/root/payments")
	m.await(asAdmin + "scribe put k v --subject ann")
	m.run(asAdmin + "scribe get k --verifier-key /root/payments/public/ledger.pub; test -e /var/lib/scribe/LOCK")

	m.run("rm /etc/scribe/admin-access.key; systemctl reload scribe; systemctl restart scribe")
	m.await(asAdmin + "scribe doctor")
}

// Machines with the same configuration discover each other by broadcast from inside the hardened
// unit. The first machine hosts the bridge.
func testDiscovery(t *testing.T, machines ...*machine) {
	first := machines[0]
	host(t, `nsenter -n -t $1 ip link add switch up type bridge`, first.pid)
	for i, m := range machines {
		host(t, `nsenter -n -t $1 ip link add port$3 up master switch type veth peer name lan netns $2
			nsenter -n -t $2 sh -ec "ip address add 192.0.2.$3/24 broadcast + dev lan; ip link set lan up"`, first.pid, m.pid, strconv.Itoa(i+1))
		m.run("dpkg -i /dist/1/*.deb; printf '%064d' 1 > /root/cluster.secret")
		m.run("umask 077; echo scribe_" + strings.Repeat("a", 52) + " > /root/admin.key")
		m.follow("docs/getting-started/install.md", "member", "/root")
	}
	for _, m := range machines {
		m.await(show + "StatusText | grep ^node")
	}
	first.run("scribe put k v --access-key-file /root/admin.key")
	for _, m := range machines {
		m.run("scribe verify k --access-key-file /root/admin.key; systemctl reload scribe")
	}
	t.Log(first.run("scribe members --access-key-file /root/admin.key"))
}

func testFullDisk(m *machine) {
	m.run("mkdir /var/lib/scribe; mount -t tmpfs -o size=200m none /var/lib/scribe")
	m.installWatched()
	m.run("systemctl start scribe; scribe put k v; ! cat /dev/zero > /var/lib/scribe/filler")
	m.await("! scribe put k w")
	m.outlivesWatchdog()
	m.run("rm /var/lib/scribe/filler")
	m.await("scribe put k x")
}

// The service opens files that root created in its directory, but gains no access to the targets of
// links there.
func testRootsFiles(m *machine) {
	const ofRoot = "find /var/lib/scribe /root/private -user root ! -type l"
	m.run("dpkg -i /dist/1/*.deb; systemctl start scribe; scribe put k v; scribe backup /root/backup; touch /root/private")
	for _, command := range []string{"scribe fsck", "ln -s /root/private /var/lib/scribe; scribe recover --from-copy --yes",
		"scribe trust forget --all; rm -r /var/lib/scribe/*; scribe restore /root/backup"} {
		m.run("systemctl stop scribe;" + command + " /var/lib/scribe")
		m.expect(ofRoot, "^/root/private$")
		m.run("systemctl start scribe; scribe verify k")
	}
	m.run("systemctl stop scribe; chown -R root /var/lib/scribe/*; systemctl start scribe; scribe verify k")
	m.expect(ofRoot, "^/root/private$")
}
