package docs

import (
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestGettingStarted follows a newcomer, who has one directory, one home and one set of ports.
func TestGettingStarted(t *testing.T) {
	t.Parallel()
	launcher := t.TempDir() + "/scribe-cluster"
	out, err := exec.Command("go", "build", "-C", e2e.Root, "-o", launcher, "./cmd/scribe-cluster").CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}

	t.Run("the pages in order", func(t *testing.T) {
		t.Parallel()
		blocks := e2e.ShellBlocks(t)
		page := func(name string) string {
			var lines []string
			for _, b := range blocks[name] {
				if b.Test != "founding" { // that block is for other machines
					lines = append(lines, b.Lines...)
				}
			}
			return strings.Join(lines, "\n")
		}
		out := runInCheckout(t, launcher,
			page(quickstartPage), "save_key node.pub; cp node.pub ledger.pub; stop",
			page(firstClusterPage), "save_key cluster.pub; stop",
			`test "$(cat node.pub)" != "$(cat cluster.pub)"`,
			// Both ledgers keep their keys when the reader returns to them.
			"make run; verify_with node.pub --access-key-file alice-access.key; stop",
			"make cluster; verify_with cluster.pub; stop",
			strings.ReplaceAll(page(productionPage), "http://127.0.0.1:7070", s3test.Start(t).Endpoint),
			page(customersPage))
		for _, want := range []string{"one book", "hello, cluster", "forgot scribe/", "Eve Park", "confirmed by auditor acme"} {
			if !strings.Contains(out, want) {
				t.Errorf("the output lacks %q:\n%s", want, out)
			}
		}
	})

	t.Run("the cluster first", func(t *testing.T) {
		t.Parallel()
		runInCheckout(t, launcher,
			"make cluster; save_key cluster.pub; stop",
			"scribe trust forget --all; make run; save_key node.pub",
			"rejects 'stop the node' cluster; stop",
			`test "$(cat node.pub)" != "$(cat cluster.pub)"`)
	})

	// The file that older versions gave to all members may hold the only copy of the cluster's key.
	t.Run("a cluster with a shared key file", func(t *testing.T) {
		t.Parallel()
		runInCheckout(t, launcher,
			"mkdir scribe-data; scribe signing keygen example.com/old scribe-data/signing-key > old.pub",
			"SCRIBE_SIGNING_KEY_FILE=scribe-data/signing-key make cluster; verify_with old.pub; stop",
			"rejects 'signing key of the cluster' run",
			"SCRIBE_SIGNING_KEY_FILE=another.key rejects 'another.key does not exist' cluster",
			"make cluster; verify_with old.pub; stop")
	})
}

// checkoutFunctions stand in for the reader's other terminal: make starts a target and waits until it
// serves, and stop is Ctrl-C. The launcher stops its nodes only if it is not killed, hence the trap.
const checkoutFunctions = `
export SCRIBE_DISCOVERY_BROADCAST=false SCRIBE_DISCOVERY_MULTICAST=false
trap '[ -z "$server" ] || stop' ERR
set -E
curl() { command curl --silent --show-error --fail "$@"; }
make() {
  target_$1 > make.log 2>&1 &
  server=$!
  for _ in {1..600}; do grep -q /ui make.log && return; kill -0 $server; sleep 0.1; done
  false
}
stop() { local pid=$server; server=; kill $pid; wait $pid; rm make.log; }
rejects() { if (target_$2) > rejected.log 2>&1; then false; fi; grep "$1" rejected.log; }
save_key() { scribe put k v; scribe verify k; scribe checkpoint --verifier-key > $1; }
verify_with() { scribe put k v "${@:2}"; scribe verify k --verifier-key "$@"; }
`

// runInCheckout runs steps in one shell, with the Makefile's recipes for a node and a cluster. Only the
// ports differ.
func runInCheckout(t *testing.T, launcher string, steps ...string) string {
	httpPort := consecutivePorts(t, 6)
	raftPort := httpPort + 3
	script := []string{checkoutFunctions, "ln -s " + e2e.BinDir() + " .bin", "export SCRIBE_ENDPOINT=http://127.0.0.1:8001"}
	makefile := e2e.ReadFiles(t, "Makefile")["Makefile"]
	variables := strings.NewReplacer("$(BIN)/scribe-cluster", launcher, "$(BIN)", ".bin", "$(DATA)", "scribe-data", "$(if $(SECURE),--secure)", "")
	for target, portFlags := range map[string]string{
		"run":     "--listen 127.0.0.1:8001 --raft-listen 127.0.0.1:9001",
		"cluster": fmt.Sprintf("--http-port %d --raft-port %d", httpPort, raftPort),
	} {
		recipe := regexp.MustCompile(`(?m)^` + target + `:.*\n\t@(exec .*)`).FindStringSubmatch(makefile)
		if recipe == nil {
			t.Fatalf("the Makefile has no one-line recipe for %s", target)
		}
		script = append(script, fmt.Sprintf("target_%s() { %s %s; }", target, variables.Replace(recipe[1]), portFlags))
	}
	ports := strings.NewReplacer(":8001", fmt.Sprint(":", httpPort), ":8002", fmt.Sprint(":", httpPort+1),
		":8003", fmt.Sprint(":", httpPort+2), ":9001", fmt.Sprint(":", raftPort))
	return runSession(t, ports.Replace(spellOutPorts(strings.Join(slices.Concat(script, steps), "\n"), strconv.Itoa(raftPort))))
}

// consecutivePorts returns the first of n consecutive unused ports.
func consecutivePorts(t *testing.T, n int) int {
	first, count := 0, 0
	for count < n {
		port, err := strconv.Atoi(strings.TrimPrefix(e2e.FreePorts(t, 1)[0], "127.0.0.1:"))
		if err != nil {
			t.Fatal(err)
		}
		if port != first+count {
			first, count = port, 0
		}
		count++
	}
	return first
}
