//go:build containers && linux

package container

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

var (
	archive  = flag.String("image", "../../.bin/scribe-image.tar", "the OCI archive to test")
	programs = flag.String("programs", "", "a directory with scribe and scribe-node, to test instead of the image")
)

// TestMain runs the tests in their own namespaces, so that no packet, mount or process escapes.
func TestMain(m *testing.M) {
	testkit.DisableMetadataService()
	const inside = "CONTAINER_TESTS_INSIDE"
	if os.Getenv(inside) != "" {
		os.Exit(m.Run())
	}
	const setUp = `mount -t tmpfs run /run; mkdir /run/home
		echo nameserver 127.0.0.1 >/run/resolv.conf; mount --bind /run/resolv.conf /etc/resolv.conf
		echo 127.0.0.1 localhost >/run/hosts; chmod 644 /run/hosts /run/resolv.conf; mount --bind /run/hosts /etc/hosts
		ip link set lo up; ip link add hub address 02:00:00:00:00:01 up type bridge; ip addr add ` + hub + `/24 dev hub; exec "$@"`
	cmd := exec.Command("unshare", append([]string{"--net", "--mount-proc", "--pid", "--kill-child", "sh", "-ec", setUp, "sh"}, os.Args...)...)
	cmd.Env = []string{inside + "=1", "PATH=" + os.Getenv("PATH"), "HOME=/run/home", testkit.NoMetadataService}
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	if err := cmd.Run(); err != nil {
		fmt.Println("the tests, which need root, ended with:", err)
		os.Exit(1)
	}
}

// hub is the address of the test itself and of the auxiliary servers.
const hub = "192.0.2.1"

// output runs a command and returns its output. An error includes standard error.
func output(cmd *exec.Cmd) (string, error) {
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%w: %s%s", err, out, &stderr)
	}
	return strings.TrimSpace(string(out)), err
}

func sh(t *testing.T, script string, args ...string) string {
	t.Helper()
	out, err := output(exec.Command("sh", append([]string{"-ec", script, "sh"}, args...)...))
	if err != nil {
		t.Fatalf("%s: %v", script, err)
	}
	return out
}

func decode[T any](t *testing.T, text string) (v T) {
	t.Helper()
	testkit.NoError(t, json.Unmarshal([]byte(text), &v))
	return v
}

// background starts a server that is stopped when the test ends.
func background(t *testing.T, name string, cmd *exec.Cmd) (stop func(os.Signal) error) {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	testkit.NoError(t, err)
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	testkit.NoError(t, cmd.Start())
	wait := sync.OnceValue(cmd.Wait)
	stop = func(s os.Signal) error {
		cmd.Process.Signal(s)
		return wait()
	}
	t.Cleanup(func() {
		stop(syscall.SIGKILL)
		if t.Failed() {
			t.Logf("%s:\n%s", name, sh(t, `tail -n 12 "$1" | cut -c 1-400`, log.Name()))
		}
	})
	return stop
}

// imageConfig is the image's runtime configuration.
type imageConfig struct {
	User, WorkingDir string
	Env, Entrypoint  []string
}

// An engine runs the unpacked image like a container engine, without cgroups and seccomp.
type engine struct {
	*testing.T
	imageConfig
	root    string
	folders []*sandbox
	started int
	claims  map[string]string // directory by the name of a volume claim
}

func newEngine(t *testing.T) *engine {
	dir := t.TempDir()
	if *programs != "" {
		// Like the image, this root has no shell.
		sh(t, `umask 022; chmod 755 "$1"; install -D -m 644 scribe.toml "$1/etc/scribe/scribe.toml"
			install -D -t "$1/usr/bin" "$2/scribe" "$2/scribe-node"; touch "$1/etc/hosts" "$1/etc/resolv.conf"
			install -d -o 65532 -g 65532 "$1/var/lib/scribe"
			for library in $(ldd "$1/usr/bin/scribe-node" | grep -o '/[^ ]*'); do install -D $library "$1$library"; done`, dir, *programs)
		env := regexp.MustCompile(`(?m)^ENV (.*)`).FindStringSubmatch(read(t, "Containerfile"))[1]
		return &engine{T: t, root: dir, claims: map[string]string{},
			imageConfig: imageConfig{WorkingDir: "/var/lib/scribe", Env: strings.Fields(env), Entrypoint: []string{"scribe-node"}}}
	}
	text := sh(t, `skopeo copy -q "oci-archive:$1" "oci:$2/layout:x"; umoci raw unpack --image "$2/layout:x" "$2/root"
		touch "$2/root/etc/hosts" "$2/root/etc/resolv.conf"; skopeo inspect --config "oci:$2/layout:x"`, *archive, dir)
	return &engine{T: t, root: dir + "/root", claims: map[string]string{}, imageConfig: decode[struct{ Config imageConfig }](t, text).Config}
}

// A sandbox is one container: a read-only root, its mounts and a network namespace.
type sandbox struct {
	e       *engine
	names   []string // for the hosts file; the first is its own
	env     []string
	mounts  map[string]string // source by target
	probe   []string
	preStop []string
	ip      string // also the namespace's name; empty while stopped
	signal  func(os.Signal) error
}

func (e *engine) newSandbox(names ...string) *sandbox {
	return &sandbox{e: e, names: names, mounts: map[string]string{"/etc/hosts": "/run/hosts", "/etc/resolv.conf": "/run/resolv.conf"}}
}

// add adds the container of a node.
func (e *engine) add(names ...string) *sandbox {
	f := e.newSandbox(names...)
	e.folders = append(e.folders, f)
	return f
}

// volume mounts a new directory with the owner and mode of its target in the image, as Docker does.
func (f *sandbox) volume(target string) string {
	dir := f.e.TempDir()
	sh(f.e.T, `umask 022; mkdir -p "$1"; chown --reference "$1" "$2"; chmod --reference "$1" "$2"`, f.e.root+target, dir)
	f.mounts[target] = dir
	return dir
}

func (f *sandbox) command(args ...string) *exec.Cmd {
	e := f.e
	script := fmt.Sprintf("mount --bind -o ro %q %[1]q\n", e.root)
	for target, source := range f.mounts {
		script += fmt.Sprintf("mount --bind %q %q\n", source, e.root+target)
	}
	user, group, _ := strings.Cut(e.User, ":")
	script += fmt.Sprintf(`exec setpriv --no-new-privs unshare --root %q --wd %q --setuid %q --setgid %q "$@"`, e.root, e.WorkingDir, user, group)
	cmd := exec.Command("ip", append([]string{"netns", "exec", f.ip, "sh", "-ec", script, "sh"}, args...)...)
	cmd.Env = append(append(cmd.Env, e.Env...), f.env...)
	return cmd
}

// start runs the entry point at a new address.
func (f *sandbox) start() {
	f.connect()
	f.signal = background(f.e.T, f.names[0], f.command(f.e.Entrypoint...))
}

// connect gives the container an address that no container has used.
func (f *sandbox) connect() {
	e := f.e
	e.started++
	ip, link := fmt.Sprint("192.0.2.", 10+e.started), fmt.Sprint("veth", e.started)
	sh(e.T, `ip netns add $1; ip link add $2 up master hub type veth peer name eth0 netns $1
		ip -n $1 addr add $1/24 dev eth0; ip -n $1 link set eth0 up; ip -n $1 link set lo up`, ip, link)
	e.Cleanup(func() { sh(e.T, `ip link del $2; ip netns del $1; ip neigh flush dev hub`, ip, link) })
	f.ip = ip
	e.publish()
}

// stop stops the container. A killed container loses its network first, so that peers do not see
// its connections close.
func (f *sandbox) stop(s os.Signal) {
	if s != syscall.SIGKILL {
		testkit.NoError(f.e.T, f.signal(s))
	}
	sh(f.e.T, `ip -n $1 link set eth0 down`, f.ip)
	f.signal(syscall.SIGKILL)
	f.ip = ""
	f.e.publish()
}

func (e *engine) publish() {
	hosts := "127.0.0.1 localhost\n" + hub + " s3\n"
	for _, f := range e.folders {
		if f.ip != "" {
			hosts += f.ip + " " + strings.Join(f.names, " ") + "\n"
		}
	}
	testkit.NoError(e.T, os.WriteFile("/run/hosts", []byte(hosts), 0o644))
}

// must runs a command in the container.
func (f *sandbox) must(line string) string {
	f.e.Helper()
	out, err := output(f.command(strings.Fields(line)...))
	if err != nil {
		f.e.Fatalf("%s: %s: %v", f.names[0], line, err)
	}
	return out
}

func (f *sandbox) ready() error {
	_, err := output(f.command(f.probe...))
	return err
}
