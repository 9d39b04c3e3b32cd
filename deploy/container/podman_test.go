//go:build containers && linux

package container

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// podman is a container engine with its own storage, which holds only the image and one private
// network.
type podman struct {
	*testing.T
	flags []string
}

const privateNetwork = "ledger"

func startPodman(t *testing.T) podman {
	dir := t.TempDir()
	p := podman{t, []string{"--root", dir + "/store", "--runroot", "/run/podman-" + t.Name(), "--network-config-dir", dir + "/networks",
		"--storage-driver", "vfs", "--runtime", "runc", "--cgroup-manager", "cgroupfs", "--events-backend", "none"}}
	t.Cleanup(func() {
		for name := range strings.FieldsSeq(p.must("ps --all --format {{.Names}}")) {
			if t.Failed() {
				log, _ := p.command("logs --tail 12 " + name).CombinedOutput()
				t.Logf("%s:\n%s", name, log)
			}
			p.must("rm --force --time 0 " + name)
		}
	})
	p.must("load --input " + *archive)
	p.must("network create --internal --subnet 203.0.113.0/24 " + privateNetwork)
	return p
}

func (p podman) command(line string) *exec.Cmd {
	return exec.Command("podman", slices.Concat(p.flags, strings.Fields(line))...)
}

func (p podman) must(line string) string {
	p.Helper()
	out, err := output(p.command(line))
	if err != nil {
		p.Fatalf("podman %s: %v", line, err)
	}
	return out
}

// run creates a container with a volume of the same name, and with the restrictions of the Compose
// file. Its only name server is the engine, at the network's gateway.
func (p podman) run(name string, env ...string) {
	p.Helper()
	p.must(fmt.Sprintf(`run --detach --pull never --name %s --volume %[1]s:/var/lib/scribe --network %s --dns 203.0.113.1
		--read-only --cap-drop all --security-opt no-new-privileges --http-proxy=false
		--ulimit nofile=4096:4096 --ulimit nproc=1024:1024 %s localhost/scribe:latest`,
		name, privateNetwork, strings.Join(slices.Insert(env, 0, ""), " --env ")))
}

// await repeats a command in each container until it succeeds.
func (p podman) await(line string, names ...string) {
	p.Helper()
	for _, name := range names {
		testkit.AwaitSuccess(p.T, func() error {
			_, err := output(p.command("exec " + name + " " + line))
			return err
		})
	}
}

func TestPodmanAlone(t *testing.T) {
	p := startPodman(t)
	p.run("alone", "SCRIBE_NETWORK_ALLOW_UNPROTECTED=true")
	p.await("scribe-node health ready", "alone")
	ip := p.must("inspect --format {{.NetworkSettings.Networks." + privateNetwork + ".IPAddress}} alone")
	sh(t, `curl --fail --silent --show-error --request PUT --data hello "http://$1:8001/v1/kv/greeting"`, ip)
	p.must("stop alone")
	if code := p.must("inspect --format {{.State.ExitCode}} alone"); code != "0" {
		t.Errorf("the node exited with %s", code)
	}
	p.must("rm alone")
	p.run("alone", "SCRIBE_NETWORK_ALLOW_UNPROTECTED=true")
	p.await("scribe verify greeting", "alone")
}

// TestPodmanCluster runs the nodes of the Compose file without their object store. They find each
// other through the engine's DNS.
func TestPodmanCluster(t *testing.T) {
	p, services, names := startPodman(t), composeServices(t), []string{"node1", "node2", "node3"}
	run := func(name string) {
		p.run(name, append(slices.DeleteFunc(services[name].environ(), func(setting string) bool {
			return strings.HasPrefix(setting, "SCRIBE_TIER_")
		}), "SCRIBE_TIER_BACKEND=none")...)
	}
	for _, name := range names {
		run(name)
	}
	p.await("scribe-node health ready", names...)
	p.await("scribe put first hello", "node1")

	// A new container has the old volume, but another IP address and host name.
	p.must("rm --force --time 0 node1")
	p.await("scribe put second hello", "node2")
	run("node1")
	p.await("scribe verify second", names...)

	p.must("rm --force node1 node2 node3")
	for _, name := range names {
		run(name)
	}
	p.await("scribe verify first", names...)
	if members := decode[struct{ Members []member }](t, p.must("exec node3 scribe members --json")).Members; len(members) != 3 {
		t.Errorf("the members are %+v", members)
	}
}
