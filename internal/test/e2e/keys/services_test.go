//go:build keyservices

package keys

import (
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const page = "docs/operations/keys-at-rest.md"

// A keyService is a real server on loopback, and a directory in which the page's commands run.
type keyService struct {
	t      *testing.T
	server *exec.Cmd
	dir    string
	env    []string
}

func startKeyService(t *testing.T, addr string, env []string, program string, args ...string) *keyService {
	k := &keyService{t: t, server: exec.Command(program, args...), dir: t.TempDir()}
	// The settings of the user who runs the test must not lead any client to another server.
	k.env = append(env, "HOME="+k.dir, "NO_PROXY=127.0.0.1", "no_proxy=127.0.0.1", "AWS_EC2_METADATA_DISABLED=true")
	k.server.Env = append(e2e.CleanEnv(), k.env...)
	testkit.NoError(t, k.server.Start())
	t.Cleanup(func() {
		k.server.Process.Kill()
		k.server.Wait()
	})
	e2e.Eventually(t, func() string {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			return err.Error()
		}
		conn.Close()
		return ""
	})
	return k
}

func (k *keyService) try(lines ...string) (string, error) {
	cmd := exec.Command("bash", "-e", "-o", "pipefail", "-c", strings.Join(lines, "\n"))
	cmd.Dir, cmd.Env = k.dir, append(e2e.CleanEnv(), k.env...)
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

func (k *keyService) run(lines ...string) string {
	k.t.Helper()
	out, err := k.try(lines...)
	if err != nil {
		k.t.Fatalf("%q: %v\n%s", lines, err, out)
	}
	return out
}

// startNode starts a node with the page's settings of the given name.
func (k *keyService) startNode(settings string) *e2e.Process {
	file := e2e.SaveText(k.t, filepath.Join(k.dir, "scribe.toml"), strings.Join(e2e.Commands(k.t, page, settings), "\n"))
	return e2e.Start(k.t, e2e.Options{Cwd: k.dir, Dir: filepath.Join(k.dir, "data"), Args: []string{"--config", file},
		Env: append(slices.Clone(k.env), "SCRIBE_TIER_DIR="+filepath.Join(k.dir, "archive"),
			"SCRIBE_ERASURE_DIR="+filepath.Join(k.dir, "store"))})
}

// checkLifeCycle takes a node through a rotation and an outage. The service's key file is file.
// createKey replaces it with a new key, and revealKey prints the plaintext of a file with one key.
func (k *keyService) checkLifeCycle(settings, file string, createKey []string, revealKey string) {
	s := k.startNode(settings)
	awaitHealth(s, healthy)
	s.AwaitLine("loaded the master keys")
	putWithSubject(s, "ann", "Ann").WantStatus(201)
	verifier, old := s.VerifierKeys()[0], k.run(revealKey)
	awaitWrapped(s, old, 1)

	k.run("mv " + file + " old")
	k.run(createKey...)
	current := k.run(revealKey)
	k.run(fmt.Sprintf("cp %s new; cat new old > %[1]s", file))
	s.Signal(syscall.SIGHUP)
	awaitWrapped(s, current, 1)
	s.CLI(0, "subject", "rotate-master")
	k.run("mv new " + file)
	s.Seal()
	s.Publish()
	s.CLI(0, "backup", filepath.Join(k.dir, "backup"))
	s.Stop()
	logs := s.Log.String()

	testkit.NoError(k.t, k.server.Process.Signal(syscall.SIGSTOP))
	s = k.startNode(settings)
	s.Put("plain", "1")
	s.Get("/v1/kv/ann").WantProblem(503, "key_store_unavailable")
	awaitHealth(s, `"code":"master_key_unavailable"`)
	testkit.NoError(k.t, k.server.Process.Signal(syscall.SIGCONT))
	awaitHealth(s, healthy)
	s.Get("/v1/kv/ann").WantBody("Ann")
	writeAndVerify(s, "after", verifier)
	s.Stop()

	if out := k.run("SCRIBE_CONFIG=scribe.toml " + filepath.Join(e2e.BinDir(), "scribe") + " get ann --bucket ./backup"); out != "Ann" {
		k.t.Errorf("a read from the backup printed %q", out)
	}
	search := newSearch(k.t, []string{old, current}, unwrapSigningKeys(s, current))
	search.wantNoneInDir(k.dir)
	search.wantNoneInText("the log", logs+s.Log.String())
}

func startMoto(t *testing.T) *keyService {
	addr := e2e.FreePorts(t, 1)[0]
	host, port, _ := net.SplitHostPort(addr)
	env := []string{"AWS_ENDPOINT_URL_KMS=http://" + addr, "AWS_REGION=eu-central-1", "AWS_DEFAULT_REGION=eu-central-1",
		"AWS_ACCESS_KEY_ID=test-id", "AWS_SECRET_ACCESS_KEY=test-secret"}
	return startKeyService(t, addr, env, "moto_server", "--host", host, "--port", port)
}

func TestAWSKMS(t *testing.T) {
	t.Parallel()
	k, createKey := startMoto(t), e2e.Commands(t, page, "aws")
	k.run(createKey...)
	k.checkLifeCycle("aws-settings", "master.key", createKey,
		"cut -d: -f2 master.key | base64 -d | aws kms decrypt --ciphertext-blob fileb:///dev/stdin --query Plaintext --output text")
}

func TestAWSKMSWrapsKeyInUse(t *testing.T) {
	t.Parallel()
	k := startMoto(t)
	e2e.SaveText(t, filepath.Join(k.dir, "master.key"), newMasterKey())
	s := k.startNode("aws-settings")
	putWithSubject(s, "ann", "Ann").WantStatus(201)
	s.Stop()
	createKMSKey := e2e.Commands(t, page, "aws")[:1]
	k.run(slices.Concat(createKMSKey, e2e.Commands(t, page, "aws-existing"), []string{"mv master.key.new master.key"})...)
	s = k.startNode("aws-settings")
	s.AwaitLine("loaded the master keys")
	s.Get("/v1/kv/ann").WantBody("Ann")

	k.run("echo aws-kms:" + newMasterKey() + " > master.key")
	s.Signal(syscall.SIGHUP)
	awaitHealth(s, `"code":"master_key_unavailable"`, "line 1: AWS KMS has not decrypted the key")
	s.Get("/v1/kv/ann").WantBody("Ann")
}

// TestAWSKMSLineFails adds a line that KMS rejects, before and after the line that is in use.
func TestAWSKMSLineFails(t *testing.T) {
	t.Parallel()
	k := startMoto(t)
	k.env = append(k.env, probeOften)
	k.run(e2e.Commands(t, page, "aws")...)
	k.run("cp master.key good", "echo aws-kms:"+newMasterKey()+" > bad")
	s := k.startNode("aws-settings")
	s.AwaitLine("loaded the master keys")
	s.AwaitSigned()
	putWithSubject(s, "ann", "Ann").WantStatus(201)
	verifier, keyFile := s.VerifierKeys()[0], keyFileOf(s)

	check := func(line string) {
		awaitHealth(s, "others are in use", line+": AWS KMS has not decrypted the key")
		s.Get("/v1/kv/ann").WantBody("Ann")
		putWithSubject(s, "ben", "Ben").WantStatus(201)
		writeAndVerify(s, "plain", verifier)
	}
	for _, c := range []struct{ files, line string }{{"good bad", "line 2"}, {"bad good", "line 1"}} {
		k.run("cat " + c.files + " > master.key")
		s.Signal(syscall.SIGHUP)
		check(c.line)
		s.Stop()
		s = k.startNode("aws-settings")
		check(c.line)
	}
	for _, command := range []string{"subject rotate-master", "signing rotate"} {
		if out := s.CLI(1, strings.Fields(command)...); !strings.Contains(out, "has not arrived from the key service") {
			t.Errorf("scribe %s: %s", command, out)
		}
	}
	if keyFileOf(s) != keyFile {
		t.Error("the signing key was wrapped again")
	}

	k.run("cp good master.key")
	s.Signal(syscall.SIGHUP)
	s.AwaitLine("loaded the master keys")
	awaitHealth(s, healthy)
	testkit.NoError(t, k.server.Process.Kill())
	awaitHealth(s, failedProbe)
	s.Get("/v1/kv/ann").WantBody("Ann")
}

// TestAWSKMSOtherRegion restores a backup with the page's file for another region. That file comes
// second, after the line of the lost region.
func TestAWSKMSOtherRegion(t *testing.T) {
	t.Parallel()
	k := startMoto(t)
	k.run(e2e.Commands(t, page, "aws")...)
	k.run(e2e.Commands(t, page, "aws-region")...)
	s := k.startNode("aws-settings")
	s.AwaitLine("loaded the master keys")
	s.AwaitSigned()
	putWithSubject(s, "ann", "Ann").WantStatus(201)
	s.CLI(0, "backup", filepath.Join(k.dir, "backup"))
	s.Stop()

	k.env = append(k.env, "AWS_REGION=eu-west-1")
	k.run("rm -r data archive store", "cat master.key.eu-west-1 >> master.key",
		"SCRIBE_CONFIG=scribe.toml "+filepath.Join(e2e.BinDir(), "scribe")+" restore ./backup ./data")
	s = k.startNode("aws-settings")
	awaitHealth(s, "cannot get the first master key")
	s.CLI(0, "disaster", "done", "erasures")
	e2e.Eventually(t, func() string {
		if body := string(s.Get("/v1/kv/ann").Body); body != "Ann" {
			return "the restored value: " + body
		}
		return ""
	})
	k.run("cp master.key.eu-west-1 master.key")
	s.Signal(syscall.SIGHUP)
	s.AwaitSigned()
}

func startVault(t *testing.T) *keyService {
	addr := e2e.FreeVaultAddress(t)
	k := startKeyService(t, addr, []string{"VAULT_ADDR=http://" + addr, "VAULT_TOKEN=test-token"},
		"vault", "server", "-dev", "-dev-no-store-token", "-dev-root-token-id=test-token", "-dev-listen-address="+addr)
	e2e.Eventually(t, func() string {
		if out, err := k.try("vault secrets list"); err != nil {
			return out
		}
		return ""
	})
	return k
}

func TestVaultTokenIsRevoked(t *testing.T) {
	t.Parallel()
	k := startVault(t)
	k.run(e2e.Commands(t, page, "vault")...)
	const login = "VAULT_TOKEN=test-token vault token create -field=token > token; mv token .vault-token"
	k.env = append(k.env, "VAULT_TOKEN=")
	k.run(login)
	s := k.startNode("vault-settings")
	s.AwaitLine("loaded the master keys")
	k.run("vault token revoke -self")
	e2e.WantOutput(t, nil, 1, "doctor --timeout 30s --endpoint "+s.URL(""), failedProbe, "permission denied")
	putWithSubject(s, "ann", "Ann").WantStatus(201)
	k.run(login)
	e2e.AwaitDiagnosis(t, "", "--timeout", "30s", "--endpoint", s.URL(""))
}

func TestVault(t *testing.T) {
	t.Parallel()
	k, commands := startVault(t), e2e.Commands(t, page, "vault")
	k.run(commands...)
	k.checkLifeCycle("vault-settings", "master.vault", commands[len(commands)-1:],
		"vault write -field=plaintext transit/decrypt/scribe ciphertext=$(cat master.vault)")
}
