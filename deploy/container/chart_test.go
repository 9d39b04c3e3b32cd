//go:build containers && linux

package container

import (
	"bufio"
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

var olderChart = flag.String("older", "", "the directory of the previous release's chart")

const allowUnprotected = "settings.network.allow_unprotected=true"

func TestChartProtectsOnlyNewLedgers(t *testing.T) {
	const adminKey, choices = "SCRIBE_ACCESS_ADMIN_KEY_FILE", "secrets.adminKey.*network.allow_unprotected"
	for flags, want := range map[string]string{
		"":                                      adminKey,
		"--is-upgrade":                          choices,
		"--set secrets.cluster=a":               choices,
		"--is-upgrade --set secrets.adminKey=a": adminKey,
		"--is-upgrade --set settings.tls.client_ca_file=a":                         "SCRIBE_TLS_CLIENT_CA_FILE",
		"--is-upgrade --set settings.access.allowed_hosts=own," + allowUnprotected: `"scribe,scribe.ledger,scribe.ledger.svc,.*,own"`,
		"--set " + allowUnprotected:                                                "SCRIBE_ACCESS_ALLOWED_HOSTS",
	} {
		out, _ := exec.Command("helm", strings.Fields("template scribe ../helm/scribe -n ledger "+flags)...).CombinedOutput()
		hasKey := strings.Contains(string(out), adminKey)
		if !regexp.MustCompile(want).Match(out) || hasKey != (want == adminKey) {
			t.Errorf("%s: expected %s in:\n%s", flags, want, out)
		}
	}
}

func TestChartRejectsInvalidValues(t *testing.T) {
	for value, named := range map[string]string{
		"replicas=2": "replicas", "replica=3": "replica", "storage.size=20GB": "size", "settings.cluster.expect=1": "SCRIBE_CLUSTER_EXPECT",

		`podLabels.app\.kubernetes\.io/name=a`:                        "remove it from podLabels",
		"secrets.keyStore=a":                                          "requires secrets.masterKey",
		"secrets.masterKey=a":                                         "all pods share",
		"secrets.masterKey=a,settings.erasure.backend=s3":             "key store is incomplete",
		"secrets.masterKey=a,settings.erasure.s3.bucket=a,replicas=1": "key store is incomplete",

		"backup.destination=/backup":                           "destination",
		"backup.destination=s3://a,backup.pruneAfter=7d":       "pruneAfter",
		"backup.fsckStateFile=erasures.ndjson":                 "fsckStateFile",
		"backup.secrets.accessKey=a":                           "set backup.destination",
		"backup.secrets.replayKey=a":                           "set backup.destination",
		"backup.destination=s3://a":                            "set backup.secrets.accessKey",
		"backup.destination=s3://a,secrets.adminKey=a":         "set backup.secrets.accessKey",
		"backup.destination=s3://a,backup.secrets.accessKey=a": "requires secrets.tls",
		"backup.destination=s3://a,secrets.s3=a":               "set backup.secrets.s3",

		"expiry.secrets.accessKey=a":  "requires secrets.tls",
		"expiry.serviceAccountName=a": "set expiry.secrets.accessKey",
		"expiry.months=13":            "months",

		"auditor.verifierKey=ledger.key":                      "verifierKey",
		"auditor.verifierKey=PRIVATE+KEY+a+01234567+a":        "verifierKey",
		"auditor.interval=0s":                                 "interval",
		"auditor.secrets.cosignKey=a":                         "set auditor.verifierKey",
		"auditor.verifierKey=a+01234567+a,secrets.adminKey=a": "set auditor.secrets.accessKey",
	} {
		if _, err := output(exec.Command("helm", "template", "../helm/scribe", "--set", value)); err == nil || !strings.Contains(err.Error(), named) {
			t.Errorf("%s: %v", value, err)
		}
	}
}

func TestChartNamesFsckState(t *testing.T) {
	for value, want := range map[string]string{"null": "fsck.state", "fsck-2.state": "fsck-2.state"} {
		out, err := output(exec.Command("helm", "template", "../helm/scribe", "--set", allowUnprotected+",backup.destination=s3://a,backup.fsckStateFile="+value))
		if err != nil || !strings.Contains(out, "--incremental, /var/lib/scribe/"+want+"]") {
			t.Errorf("%s: %v\n%s", value, err, out)
		}
	}
}

func TestChartExposesAuditorMetricsOnRequest(t *testing.T) {
	for value, want := range map[string]string{"null": "--metrics=127.0.0.1:9101\n", "true": "--metrics=:9101\n"} {
		values := allowUnprotected + ",auditor.verifierKey=a+01234567+a,auditor.exposeMetrics=" + value
		out, err := output(exec.Command("helm", "template", "../helm/scribe", "--set", values))
		hasPort := strings.Contains(out, "containerPort: 9101")
		if err != nil || !strings.Contains(out, want) || hasPort != (value == "true") {
			t.Errorf("%s: %v\n%s", value, err, out)
		}
	}
}

func TestChart(t *testing.T) {
	startKubernetes(t)
	t.Run("secret", testSecretStays)
	t.Run("upgrade", testUpgrade)
	t.Run("production", testProduction)
	t.Run("default", testDefaultLedger)
	t.Run("open", testOpenLedger)
	t.Run("protected", testProtectedLedger)
}

func testSecretStays(t *testing.T) {
	k := kubernetes{t}
	k.install("a", "")
	first, adminKey := string(k.secret("a-scribe")["secret"]), string(k.secret("a-scribe-admin")["admin.key"])
	k.install("a", `{spread: preferred, networkPolicy: false, serviceAccountName: a, priorityClassName: a, imagePullSecrets: [{name: a}],
  nodeSelector: {a: b}, tolerations: [{operator: Exists}], podAnnotations: {a: b}, extraEnv: [{name: A, value: b}],
  extraVolumes: [{name: a, emptyDir: {}}], extraVolumeMounts: [{name: a, mountPath: /a}]}`)
	sh(t, "helm uninstall a")
	k.install("a", "storage: {className: fast}")
	if last := string(k.secret("a-scribe")["secret"]); len(first) != 64 || last != first {
		t.Errorf("the secret was %q, and is %q", first, last)
	}
	if _, err := access.HashSecret(adminKey); err != nil || string(k.secret("a-scribe-admin")["admin.key"]) != adminKey {
		t.Errorf("the admin key is invalid or has changed: %v", err)
	}
}

// testUpgrade upgrades a release of the previous chart with its values, one of which configures a
// key store by hand, and then adds the newer values.
func testUpgrade(t *testing.T) {
	k := kubernetes{t}
	const values = `
secrets: {tls: tls, s3: s3}
settings: {network: {allow_unprotected: true}, erasure: {backend: s3, s3: {bucket: keys}}}
extraEnv: [{name: SCRIBE_ERASURE_MASTER_KEY_FILE, value: /master/master.key}]
extraVolumes: [{name: master-key, secret: {secretName: master}}]
extraVolumeMounts: [{name: master-key, mountPath: /master}]
`
	const added = `
podLabels: {team: payments}
backup: {destination: "s3://backup", secrets: {s3: backup}}
expiry: {secrets: {accessKey: expiry}}
auditor: {verifierKey: a+01234567+a}`
	sh(t, `echo "$2" | helm install old "$1" -f -`, *olderChart, strings.Replace(values, "network: {allow_unprotected: true}, ", "", 1))
	_, err := output(exec.Command("helm", "upgrade", "old", "../helm/scribe", "--reuse-values"))
	if err == nil || !strings.Contains(err.Error(), allowUnprotected) {
		t.Errorf("the upgrade of an unprotected ledger: %v", err)
	}
	if generation := sh(t, `kubectl get statefulset old-scribe -o 'jsonpath={.metadata.generation}'`); generation != "1" {
		t.Errorf("the failed upgrade restarts the pods: generation %s", generation)
	}
	sh(t, `helm upgrade old ../helm/scribe --reuse-values --set $1`, allowUnprotected)
	reused := sh(t, `echo "$1" | helm upgrade old ../helm/scribe --reuse-values -f - >&2; helm get manifest old`, added)
	k.install("old", values+added)
	if fresh := sh(t, `helm get manifest old`); reused != fresh {
		t.Errorf("the defaults in the templates differ from values.yaml:\n%s\n\n%s", reused, fresh)
	}
	sh(t, `helm rollback old 1`)
	const own = `storage: {existingClaim: a}, serviceAccountName: a, podAnnotations: {a: b}, extraEnv: [{name: A, value: b}], resources: {limits: {memory: 1Gi}}`
	k.install("old", values+`nodeSelector: {a: b}
backup: {destination: "s3://backup", subjectKeysTo: "s3://keys", pruneAfter: "", deadlineSeconds: 1000000, s3: {region: a}, `+own+`}
auditor: {verifierKey: a+01234567+a, endpoint: "https://a", exposeMetrics: true, `+own+`, sidecars: [{name: a, image: a,
  securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}}]}`)
}

func testDefaultLedger(t *testing.T) {
	k, e := kubernetes{t}, newEngine(t)
	k.scale(e, "scribe-default", "", 3)
	pod := e.folders[0]
	pod.must("scribe status")
	if status := sh(t, `curl --silent -o /dev/null -w '%{http_code}' "http://$1:8001/v1/kv/k"`, pod.ip); status != "401" {
		t.Errorf("an anonymous read gets %s", status)
	}
}

// testOpenLedger starts with one pod and scales to three. A pod loses its volume, the ledger is
// backed up, and then it gets TLS and an access key.
func testOpenLedger(t *testing.T) {
	k, e := kubernetes{t}, newEngine(t)
	const open = "\nsettings: {network: {allow_unprotected: true}}\n"
	k.scale(e, "scribe-open", open, 1)
	k.scale(e, "scribe-open", open, 3)
	lost := e.folders[0]
	id := lost.member().ID
	lost.stop(syscall.SIGTERM)
	e.folders[1].must(fmt.Sprint("scribe leave ", id))
	lost.volume("/var/lib/scribe")
	lost.start()
	e.awaitLedger()
	k.startS3()
	k.install("scribe-open", open+`backup: {destination: "s3://scribe/backup", secrets: {s3: s3}, s3: {endpoint: "http://s3:7070", path_style: true}}`)
	k.mustRunJob(e, "scribe-open-backup", "")
	k.makeKeys(e, "scribe-open")
	k.scale(e, "scribe-open", "\nsecrets: {tls: tls, adminKey: admin}", 3)
	lost.must("scribe verify starts/1")
	if keys := lost.must("scribe key list --json"); !strings.Contains(keys, `"admin"`) {
		t.Errorf("the keys are %s", keys)
	}
}

func testProtectedLedger(t *testing.T) {
	k, e := kubernetes{t}, newEngine(t)
	k.makeKeys(e, "scribe")
	const values = `
secrets: {tls: tls, adminKey: admin, s3: s3}
settings:
  tier:
    backend: s3
    s3: {endpoint: "http://s3:7070", bucket: scribe, path_style: true}
    policy: {fetch_reads: 1000000, pins: [x/, z/]}`
	bucket := k.startS3()
	k.install("scribe", values)
	k.pods(e, "scribe", 3)
	e.exercise(bucket)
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

// startS3 starts an S3 server and creates the Secret s3. It returns the directory of the bucket
// scribe.
func (k kubernetes) startS3() string {
	secret := rand.Text()
	sh(k.T, `kubectl create secret generic s3 --from-literal access_key_id=scribe --from-literal secret_access_key=$1`, secret)
	k.Cleanup(func() { sh(k.T, "kubectl delete secret s3") })
	return startS3(k.T, service{
		Entrypoint:  []string{"sh", "-c", "mkdir scribe acme-archive acme-keys acme-backup && exec versitygw --port " + hub + ":7070 --quiet posix $PWD"},
		Environment: map[string]string{"ROOT_ACCESS_KEY": "scribe", "ROOT_SECRET_KEY": secret},
	})
}

// makeKeys creates the Secrets tls and admin for a release, as in docs/operations/containers.md.
func (k kubernetes) makeKeys(e *engine, name string) {
	sh(k.T, `cd "$1"; PATH=$2/usr/bin:$PATH
		scribe certs ca; scribe certs node ledger $3.ledger.svc "*.$3-members.ledger.svc.cluster.local"; scribe key new admin.key
		kubectl create secret generic tls --from-file tls.crt=certs/ledger.pem,tls.key=certs/ledger-key.pem,ca.crt=certs/ca.pem
		kubectl create secret generic admin --from-file admin.key`, k.TempDir(), e.root, name)
	k.Cleanup(func() { sh(k.T, "kubectl delete secret tls admin") })
}
