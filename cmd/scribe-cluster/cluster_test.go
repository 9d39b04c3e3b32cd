package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/merkle"
)

// fakeNode is the variable that makes the test binary act as a ready node. Its value selects
// additional behaviour.
const fakeNode = "TEST_CLUSTER_NODE"

func TestMain(m *testing.M) {
	testkit.DisableMetadataService()
	if does := os.Getenv(fakeNode); does != "" {
		os.Exit(runFakeNode(does, os.Args[1:]))
	}
	os.Exit(m.Run())
}

func runFakeNode(does string, args []string) int {
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	flags := make(map[string]string)
	for i := 0; i+1 < len(args); i += 2 {
		flags[args[i]] = args[i+1]
	}
	fmt.Println("the node says", strings.Join(args, " "))
	fmt.Printf("its store is %q\n", os.Getenv("SCRIBE_TIER_DIR"))
	fmt.Printf("its key is %s\n", os.Getenv("SCRIBE_SIGNING_KEY_FILE"))
	if does == "end" && flags["--node-id"] == "2" {
		return 3
	}
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/end" {
			stop <- syscall.SIGTERM
			return
		}
		fmt.Fprintf(w, `{"node_id":%s,"status":"ok","leader":2,"root":%q}`, flags["--node-id"], merkle.Hash{})
	})
	if cert := os.Getenv("SCRIBE_TLS_CERT_FILE"); cert != "" {
		fmt.Printf("it has a key: %v\n", os.Getenv("SCRIBE_ACCESS_ADMIN_KEY_FILE") != "")
		go http.ListenAndServeTLS(flags["--listen"], cert, os.Getenv("SCRIBE_TLS_KEY_FILE"), handler)
	} else {
		go http.ListenAndServe(flags["--listen"], handler)
	}
	<-stop
	fmt.Println("the node stops")
	return 0
}

// freePort returns the first of several consecutive unused ports.
func freePort(t *testing.T) int {
	t.Helper()
search:
	for port := 21_000 + os.Getpid()%4000; port < 60_000; port += 20 {
		for _, i := range []int{0, 1, 2, 3, 10} { // start puts the Raft ports 10 higher
			l, err := net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(port+i))
			if err != nil {
				continue search
			}
			defer l.Close()
		}
		return port
	}
	t.Fatal("no free ports")
	return 0
}

// start runs the program. The returned function stops it and returns its exit status.
func start(t *testing.T, does string, port int, data string, more ...string) (out *testkit.Output, end func() int) {
	t.Helper()
	t.Setenv(fakeNode, does)
	ctx, cancel := context.WithCancel(context.Background())
	out = &testkit.Output{}
	code := make(chan int, 1)
	go func() {
		code <- run(ctx, append([]string{"--node", os.Args[0], "--data", data, "--http-port", strconv.Itoa(port),
			"--raft-port", strconv.Itoa(port + 10)}, more...), out, out)
	}()
	end = func() int {
		cancel()
		return <-code
	}
	t.Cleanup(cancel)
	return out, end
}

func TestCluster(t *testing.T) {
	port, data := freePort(t), filepath.Join(t.TempDir(), "data")
	for range 2 { // The second run reuses the data.
		out, end := start(t, "serve", port, data)
		out.Await(t, "3 local nodes, node 2 leads")
		out.Await(t, "Ctrl-C")
		if code := end(); code != 0 {
			t.Errorf("exit status %d\n%s", code, out)
		}
		if !strings.HasSuffix(out.String(), "all nodes are stopped\n") {
			t.Errorf("%s", out)
		}
	}
	for id := 1; id <= 3; id++ {
		b, err := os.ReadFile(filepath.Join(data, fmt.Sprintf("node-%d.log", id)))
		if err != nil {
			t.Fatal(err)
		}
		want := fmt.Sprintf("--node-id %d --data-dir %s/node-%d --listen 127.0.0.1:%d --raft-listen 127.0.0.1:%d "+
			"--expect 3 --seeds 127.0.0.1:%d", id, data, id, port+id-1, port+9+id, port+10)
		if strings.Count(string(b), want) != 2 || strings.Count(string(b), "the node stops") != 2 {
			t.Errorf("node %d output:\n%s, want:\n%s", id, b, want)
		}
		if want := fmt.Sprintf("its store is %q\n", data+"/store"); strings.Count(string(b), want) != 2 {
			t.Errorf("node %d output:\n%s, want:\n%s", id, b, want)
		}
		if want := "its key is \n"; strings.Count(string(b), want) != 2 {
			t.Errorf("node %d output:\n%s, want:\n%s", id, b, want)
		}
	}
}

// A key file that is older than the cluster belongs to another ledger. TestGettingStarted covers the
// clusters that keep such a file, with real nodes.
func TestNewClusterIgnoresLegacyKeyFile(t *testing.T) {
	o := options{data: t.TempDir()}
	testkit.NoError(t, os.WriteFile(filepath.Join(o.data, "signing-key"), nil, 0o600))
	testkit.NoError(t, os.Mkdir(o.nodeDir(1), 0o700)) // left by a start that failed
	if got, err := o.findLegacyKeyFile(t.Output()); got != "" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
}

// The credentials are generated once, passed to the nodes, and explained in the output.
func TestSecureCluster(t *testing.T) {
	port, data := freePort(t), filepath.Join(t.TempDir(), "data")
	before := ""
	for _, args := range [][]string{{"--secure"}, nil} { // The second run is secure without the flag.
		out, end := start(t, "serve", port, data, args...)
		out.Await(t, "SCRIBE_KEY_FROM="+data+"/admin.key")
		out.Await(t, "Ctrl-C")
		if code := end(); code != 0 || !strings.Contains(out.String(), "https://127.0.0.1:") {
			t.Errorf("exit status %d\n%s", code, out)
		}
		key, err := client.ReadKey(filepath.Join(data, "admin.key"))
		if err != nil || before != "" && key != before || strings.Contains(out.String(), key) {
			t.Errorf("the key is another, or was printed: %v\n%s", err, out)
		}
		before = key
	}
	if b, err := os.ReadFile(filepath.Join(data, "node-3.log")); err != nil || strings.Count(string(b), "it has a key: true") != 2 {
		t.Errorf("%v: %s", err, b)
	}
}

// An object store configured in the environment takes precedence.
func TestStoreFromEnvironment(t *testing.T) {
	const ours = "SCRIBE_TIER_DIR=data/store"
	for variable, want := range map[string]bool{"SCRIBE_TIER_BACKEND=s3": false, "SCRIBE_TIER_DIR=/mnt": false,
		"SCRIBE_CONFIG=scribe.toml": false, "SCRIBE_TIER_DIR=": true, "SCRIBE_TIER_POLICY_MIN_AGE=0": true} {
		name, value, _ := strings.Cut(variable, "=")
		t.Run(variable, func(t *testing.T) {
			t.Setenv(name, value)
			if p := newProcess(options{data: "data"}, 1); slices.Contains(p.env, ours) != want {
				t.Errorf("the folder of the cluster: %v, want %v", !want, want)
			}
		})
	}
}

func TestNodeExit(t *testing.T) {
	port := freePort(t)
	out, end := start(t, "serve", port, t.TempDir())
	out.Await(t, "Ctrl-C")
	if resp, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/end", port+2)); err == nil {
		resp.Body.Close()
	}
	out.Await(t, "node 3 has exited")
	out.Await(t, "--node-id 3 ")
	if code := end(); code != 0 {
		t.Errorf("exit status %d\n%s", code, out)
	}
	out, end = start(t, "end", port, t.TempDir())
	out.Await(t, "node 2 exited before it was ready (exit status 3):\nthe node says --node-id 2")
	if code := end(); code != 1 || !strings.Contains(out.String(), "all nodes are stopped") {
		t.Errorf("exit status %d\n%s", code, out)
	}
}

func TestUsage(t *testing.T) {
	for _, args := range []string{"--nodes 0", "--nodes 10", "--http-port 0", "--raft-port 65530", "serve", "--nope"} {
		var out testkit.Output
		if code := run(context.Background(), strings.Fields(args), &out, &out); code != 2 || out.String() == "" {
			t.Errorf("%s: exit status %d\n%s", args, code, &out)
		}
	}
	var out testkit.Output
	port := freePort(t)
	args := []string{"--node", "/nonexistent", "--data", t.TempDir(), "--http-port", strconv.Itoa(port), "--raft-port", strconv.Itoa(port + 3)}
	if code := run(context.Background(), args, &out, &out); code != 1 ||
		!strings.Contains(out.String(), "start node 1") {
		t.Errorf("exit status %d\n%s", code, &out)
	}
}
