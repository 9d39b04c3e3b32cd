//go:build containers && linux

package container

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// kubernetes is a real API server without nodes or controllers. It validates and stores what Helm
// installs.
type kubernetes struct{ *testing.T }

func startKubernetes(t *testing.T) kubernetes {
	dir, token := t.TempDir(), rand.Text()
	sh(t, `cd "$1"; openssl ecparam -name prime256v1 -genkey -noout -out accounts.key; echo "$2,test,1,system:masters" >tokens`, dir, token)
	background(t, "etcd", exec.Command("etcd", "--data-dir", dir+"/etcd"))
	server := exec.Command("kube-apiserver", strings.Fields(`--etcd-servers http://127.0.0.1:2379 --cert-dir . --token-auth-file tokens
		--service-account-key-file accounts.key --service-account-signing-key-file accounts.key --service-account-issuer test
		--service-cluster-ip-range 198.51.100.0/24 --bind-address 127.0.0.1 --advertise-address `+hub)...)
	server.Dir = dir
	background(t, "kube-apiserver", server)
	t.Setenv("KUBECONFIG", dir+"/kubeconfig")
	testkit.NoError(t, os.WriteFile(dir+"/kubeconfig", fmt.Appendf(nil, `current-context: test
contexts: [{name: test, context: {cluster: test, user: test, namespace: ledger}}]
clusters: [{name: test, cluster: {server: "https://127.0.0.1:6443", certificate-authority: apiserver.crt}}]
users: [{name: test, user: {token: %q}}]`, token), 0o600))
	testkit.AwaitSuccess(t, func() error {
		_, err := output(exec.Command("kubectl", "get", "--raw", "/readyz"))
		return err
	})
	sh(t, `kubectl create namespace ledger; kubectl label namespace ledger pod-security.kubernetes.io/warn=restricted pod-security.kubernetes.io/enforce=restricted`)
	return kubernetes{t}
}

// install installs or upgrades a release. The test fails on an unknown field, or on a pod that
// violates the "restricted" policy.
func (k kubernetes) install(release, values string) {
	k.Helper()
	sh(k.T, `echo "$2" | helm lint --strict ../helm/scribe -f -
		echo "$2" | helm template lint ../helm/scribe -f - | kubectl create --dry-run=server --validate=strict --warnings-as-errors -f -
		echo "$2" | helm upgrade --install $1 ../helm/scribe -f -`, release, values)
}

// A podTemplate holds the fields that determine how a pod runs.
type podTemplate struct {
	Metadata struct{ Labels map[string]string }
	Spec     struct {
		SecurityContext struct {
			RunAsUser, RunAsGroup, FSGroup int
			FSGroupChangePolicy            string
		}
		InitContainers, Containers []containerSpec
		Volumes                    []volumeSpec
	}
}

type containerSpec struct {
	Name           string
	Command        []string
	Env            []struct{ Name, Value string }
	VolumeMounts   []struct{ Name, MountPath string }
	ReadinessProbe struct{ Exec struct{ Command []string } }
	Lifecycle      struct {
		PreStop struct{ Exec struct{ Command []string } }
	}
}

type volumeSpec struct {
	Name                  string
	PersistentVolumeClaim *struct{ ClaimName string }
	Secret                *struct {
		SecretName  string
		DefaultMode os.FileMode
		Items       []struct{ Key, Path string }
	}
}

// template returns the pod template of a StatefulSet, a Deployment or a CronJob.
func (k kubernetes) template(object string) podTemplate {
	return decode[podTemplate](k.T, sh(k.T, `kubectl get $1 -o 'jsonpath={.spec.template}{.spec.jobTemplate.spec.template}'`, object))
}

// pods acts as the kubelet and DNS. Existing pods keep their volumes, and get the new variables at
// their next start.
func (k kubernetes) pods(e *engine, name string, replicas int) {
	set := decode[struct {
		ServiceName, PodManagementPolicy string
		Template                         podTemplate
	}](k.T, sh(k.T, `kubectl get statefulset $1 -o 'jsonpath={.spec}'`, name))
	container, security := set.Template.Spec.Containers[0], set.Template.Spec.SecurityContext
	service := sh(k.T, `kubectl get service $1 -o 'jsonpath={.spec.clusterIP} {.spec.publishNotReadyAddresses}'`, set.ServiceName)
	if got := service + " " + set.PodManagementPolicy + " " + security.FSGroupChangePolicy; got != "None true Parallel OnRootMismatch" {
		k.Fatalf("Kubernetes would not treat the pods as this test does: %s", got)
	}
	domain := set.ServiceName + ".ledger.svc.cluster.local"
	for i := len(e.folders); i < replicas; i++ {
		e.add(fmt.Sprintf("%s-%d.%s", name, i, domain), domain)
	}
	for i, f := range e.folders {
		k.prepare(f, fmt.Sprint(name, "-", i), set.Template, container)
		f.probe, f.preStop = container.ReadinessProbe.Exec.Command, container.Lifecycle.PreStop.Exec.Command
	}
}

// prepare gives f the user and the variables of a container, and the volumes that it lacks.
func (k kubernetes) prepare(f *sandbox, podName string, pod podTemplate, container containerSpec) {
	security := pod.Spec.SecurityContext
	f.e.User, f.env = fmt.Sprint(security.RunAsUser, ":", security.RunAsGroup), []string{testkit.NoMetadataService}
	for _, v := range container.Env {
		f.env = append(f.env, v.Name+"="+strings.ReplaceAll(v.Value, "$(POD_NAME)", podName))
	}
	for _, mount := range container.VolumeMounts {
		if f.mounts[mount.MountPath] != "" {
			continue
		}
		dir := f.volume(mount.MountPath)
		sh(k.T, `chown 0:$2 "$1"; chmod 2775 "$1"`, dir, fmt.Sprint(security.FSGroup))
		for _, v := range pod.Spec.Volumes {
			switch {
			case v.Name != mount.Name:
			case v.Secret != nil:
				k.writeSecret(dir, v)
			case v.PersistentVolumeClaim != nil:
				claim := sh(k.T, `kubectl get pvc $1 -o 'jsonpath={.metadata.name}'`, v.PersistentVolumeClaim.ClaimName)
				f.e.claims[claim] = cmp.Or(f.e.claims[claim], dir)
				f.mounts[mount.MountPath] = f.e.claims[claim]
			}
		}
	}
}

func (k kubernetes) writeSecret(dir string, v volumeSpec) {
	files := k.secret(v.Secret.SecretName)
	if all := files; v.Secret.Items != nil {
		files = map[string][]byte{}
		for _, item := range v.Secret.Items {
			files[item.Path] = all[item.Key]
		}
	}
	for file, content := range files {
		testkit.NoError(k.T, os.WriteFile(dir+"/"+file, content, 0))
		testkit.NoError(k.T, os.Chmod(dir+"/"+file, v.Secret.DefaultMode))
	}
}

// clientCommand returns the command of a job's or the auditor's container, in a new sandbox.
func (k kubernetes) clientCommand(e *engine, pod podTemplate, container containerSpec) *exec.Cmd {
	f := e.newSandbox(container.Name)
	k.prepare(f, container.Name, pod, container)
	if _, err := os.Stat(f.mounts["/etc/scribe/tls"] + "/tls.key"); err == nil {
		k.Errorf("%s has the nodes' private key", container.Name)
	}
	f.env = append(f.env, "HOME=/var/lib/scribe") // as a container engine does, from /etc/passwd
	f.connect()
	return f.command(container.Command...)
}

// runJob runs the containers of a CronJob in order until one fails, and returns their output.
func (k kubernetes) runJob(e *engine, name string) (log string, _ error) {
	pod := k.template("cronjob/" + name)
	for _, container := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		out, err := output(k.clientCommand(e, pod, container))
		if log += out + "\n"; err != nil {
			return log, fmt.Errorf("container %s: %w", container.Name, err)
		}
	}
	return log, nil
}

func (k kubernetes) mustRunJob(e *engine, name, want string) {
	k.Helper()
	if log, err := k.runJob(e, name); err != nil || !strings.Contains(log, want) {
		k.Fatalf("%s: %v; expected %q in:\n%s", name, err, want, log)
	}
}

func (k kubernetes) secret(name string) map[string][]byte {
	return decode[struct{ Data map[string][]byte }](k.T, sh(k.T, `kubectl get secret $1 -o json`, name)).Data
}
