//go:build containers && linux

package container

import (
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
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
	sh(t, `kubectl create namespace ledger; kubectl label namespace ledger pod-security.kubernetes.io/warn=restricted`)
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

// statefulSet holds the fields that determine how a pod runs.
type statefulSet struct {
	ServiceName, PodManagementPolicy string
	Template                         struct {
		Spec struct {
			SecurityContext struct {
				RunAsUser, RunAsGroup, FSGroup int
				FSGroupChangePolicy            string
			}
			Containers []struct {
				Env            []struct{ Name, Value string }
				VolumeMounts   []struct{ Name, MountPath string }
				ReadinessProbe struct{ Exec struct{ Command []string } }
				Lifecycle      struct {
					PreStop struct{ Exec struct{ Command []string } }
				}
			}
			Volumes []struct {
				Name   string
				Secret *struct {
					SecretName  string
					DefaultMode os.FileMode
				}
			}
		}
	}
}

// pods acts as the kubelet and DNS. Existing pods keep their volumes, and get the new variables at
// their next start.
func (k kubernetes) pods(e *engine, name string, replicas int) {
	set := decode[struct{ Spec statefulSet }](k.T, sh(k.T, `kubectl get statefulset $1 -o json`, name)).Spec
	spec := set.Template.Spec
	container, security := spec.Containers[0], spec.SecurityContext
	service := sh(k.T, `kubectl get service $1 -o 'jsonpath={.spec.clusterIP} {.spec.publishNotReadyAddresses}'`, set.ServiceName)
	if got := service + " " + set.PodManagementPolicy + " " + security.FSGroupChangePolicy; got != "None true Parallel OnRootMismatch" {
		k.Fatalf("Kubernetes would not treat the pods as this test does: %s", got)
	}
	e.User = fmt.Sprint(security.RunAsUser, ":", security.RunAsGroup)
	domain := set.ServiceName + ".ledger.svc.cluster.local"
	for i := len(e.folders); i < replicas; i++ {
		e.add(fmt.Sprintf("%s-%d.%s", name, i, domain), domain)
	}
	for i, f := range e.folders {
		for _, mount := range container.VolumeMounts {
			if f.mounts[mount.MountPath] != "" {
				continue
			}
			dir := f.volume(mount.MountPath)
			sh(k.T, `chown 0:$2 "$1"; chmod 2775 "$1"`, dir, fmt.Sprint(security.FSGroup))
			for _, v := range spec.Volumes {
				if v.Name == mount.Name && v.Secret != nil {
					for file, content := range k.secret(v.Secret.SecretName) {
						testkit.NoError(k.T, os.WriteFile(dir+"/"+file, content, 0))
						testkit.NoError(k.T, os.Chmod(dir+"/"+file, v.Secret.DefaultMode))
					}
				}
			}
		}
		f.env, f.probe, f.preStop = nil, container.ReadinessProbe.Exec.Command, container.Lifecycle.PreStop.Exec.Command
		for _, v := range container.Env {
			f.env = append(f.env, v.Name+"="+strings.ReplaceAll(v.Value, "$(POD_NAME)", fmt.Sprint(name, "-", i)))
		}
	}
}

func (k kubernetes) secret(name string) map[string][]byte {
	return decode[struct{ Data map[string][]byte }](k.T, sh(k.T, `kubectl get secret $1 -o json`, name)).Data
}
