//go:build containers && linux

package container

import (
	"bufio"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestChartRejectsInvalidValues(t *testing.T) {
	for value, named := range map[string]string{
		"replicas=2": "replicas", "replica=3": "replica", "storage.size=20GB": "size", "settings.cluster.expect=1": "SCRIBE_CLUSTER_EXPECT",
	} {
		if _, err := output(exec.Command("helm", "template", "../helm/scribe", "--set", value)); err == nil || !strings.Contains(err.Error(), named) {
			t.Errorf("%s: %v", value, err)
		}
	}
}

func TestChart(t *testing.T) {
	startKubernetes(t)
	t.Run("secret", testSecretStays)
	t.Run("open", testOpenLedger)
	t.Run("protected", testProtectedLedger)
}

func testSecretStays(t *testing.T) {
	k := kubernetes{t}
	k.install("a", "")
	first := string(k.secret("a-scribe")["secret"])
	k.install("a", `{spread: preferred, networkPolicy: false, serviceAccountName: a, priorityClassName: a, imagePullSecrets: [{name: a}],
  nodeSelector: {a: b}, tolerations: [{operator: Exists}], podAnnotations: {a: b}, extraEnv: [{name: A, value: b}],
  extraVolumes: [{name: a, emptyDir: {}}], extraVolumeMounts: [{name: a, mountPath: /a}]}`)
	sh(t, "helm uninstall a")
	k.install("a", "storage: {className: fast}")
	if last := string(k.secret("a-scribe")["secret"]); len(first) != 64 || last != first {
		t.Errorf("the secret was %q, and is %q", first, last)
	}
}

// testOpenLedger starts with one pod and scales to three. A pod loses its volume, and then the
// ledger gets TLS and an access key.
func testOpenLedger(t *testing.T) {
	k, e := kubernetes{t}, newEngine(t)
	k.scale(e, "scribe-open", "", 1)
	k.scale(e, "scribe-open", "", 3)
	lost := e.folders[0]
	id := lost.member().ID
	lost.stop(syscall.SIGTERM)
	e.folders[1].must(fmt.Sprint("scribe leave ", id))
	lost.volume("/var/lib/scribe")
	lost.start()
	e.awaitLedger()
	k.makeKeys(e, "scribe-open")
	k.scale(e, "scribe-open", "\nsecrets: {tls: tls, adminKey: admin}", 3)
	lost.must("scribe verify starts/1")
	if keys := lost.must("scribe key list --json"); !strings.Contains(keys, `"admin"`) {
		t.Errorf("the keys are %s", keys)
	}
}

func testProtectedLedger(t *testing.T) {
	k, e, s3 := kubernetes{t}, newEngine(t), composeServices(t)["s3"]
	k.makeKeys(e, "scribe")
	sh(t, `kubectl create secret generic s3 --from-literal access_key_id=scribe --from-literal secret_access_key=$1`, s3.Environment["ROOT_SECRET_KEY"])
	const values = `
secrets: {tls: tls, adminKey: admin, s3: s3}
settings:
  tier:
    backend: s3
    s3: {endpoint: "http://s3:7070", bucket: scribe, path_style: true}
    policy: {fetch_reads: 1000000, pins: [x/, z/]}`
	k.install("scribe", values)
	k.pods(e, "scribe", 3)
	e.exercise(startS3(t, s3))
	k.scale(e, "scribe", values, 5)
	k.scale(e, "scribe", values, 3)
	e.folders[0].must("scribe verify cold")
	checkStopWaitsForQuorum(e)

	// All volumes are lost, and the release is restored from its archive.
	e.folders[0].must("scribe tier")
	for _, f := range e.folders {
		f.stop(syscall.SIGTERM)
		delete(f.mounts, "/var/lib/scribe")
	}
	k.install("scribe", values+"\n  archive: {restore_from: s3://scribe}")
	k.pods(e, "scribe", 3)
	for _, f := range e.folders {
		f.start()
	}
	e.awaitLedger()
	if got := e.folders[2].must("scribe get cold"); got != "hello" {
		t.Errorf("the restored value is %q", got)
	}
}

// checkStopWaitsForQuorum runs the last pod's preStop hook while the first pod is down, as a
// rolling update does.
func checkStopWaitsForQuorum(e *engine) {
	down, updated := e.folders[0], e.folders[2]
	down.stop(syscall.SIGKILL)
	testkit.AwaitSuccess(e.T, func() error {
		if health := sh(e.T, `curl --silent --insecure "https://$1:8001/health"`, updated.ip); !strings.Contains(health, "needed_for_quorum") {
			return errors.New(health)
		}
		return nil
	})
	hook := updated.command(updated.preStop...)
	stderr, err := hook.StderrPipe()
	testkit.NoError(e.T, err)
	testkit.NoError(e.T, hook.Start())
	defer time.AfterFunc(time.Minute, func() { hook.Process.Kill() }).Stop()
	if line, _ := bufio.NewReader(stderr).ReadString('\n'); !strings.Contains(line, "waiting") {
		e.Errorf("the hook does not wait: %q", line)
	}
	down.start()
	testkit.NoError(e.T, hook.Wait())
	e.awaitLedger()
}

// scale follows docs/operations/containers.md, and then acts as a StatefulSet: it adds or removes
// pods, and restarts the others one at a time.
func (k kubernetes) scale(e *engine, name, values string, replicas int) {
	stay := min(replicas, len(e.folders))
	for _, f := range e.folders[stay:] {
		e.folders[0].must(fmt.Sprint("scribe leave ", f.member().ID))
	}
	k.install(name, fmt.Sprint("replicas: ", replicas, values))
	for _, f := range e.folders[stay:] {
		f.stop(syscall.SIGTERM)
	}
	e.folders = e.folders[:stay]
	k.pods(e, name, replicas)
	for _, f := range e.folders[stay:] {
		f.start()
	}
	for _, f := range e.folders[stay:] {
		testkit.AwaitSuccess(k.T, f.ready)
	}
	for i := stay - 1; i >= 0; i-- {
		e.folders[i].stop(syscall.SIGTERM)
		e.folders[i].start()
		testkit.AwaitSuccess(k.T, e.folders[i].ready)
	}
	e.awaitLedger()
}

// makeKeys creates the Secrets tls and admin for a release, as in docs/operations/containers.md.
func (k kubernetes) makeKeys(e *engine, name string) {
	sh(k.T, `cd "$1"; PATH=$2/usr/bin:$PATH
		scribe certs ca; scribe certs node ledger $3.ledger.svc "*.$3-members.ledger.svc.cluster.local"; scribe key new admin.key
		kubectl create secret generic tls --from-file tls.crt=certs/ledger.pem,tls.key=certs/ledger-key.pem,ca.crt=certs/ca.pem
		kubectl create secret generic admin --from-file admin.key`, k.TempDir(), e.root, name)
	k.Cleanup(func() { sh(k.T, "kubectl delete secret tls admin") })
}
