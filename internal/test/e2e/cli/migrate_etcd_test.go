//go:build etcd

package cli

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

var etcdRevisions = flag.Int("etcd-revisions", 100_000, "revisions of TestEtcdImportKilled")

type etcdObject = map[string]any

// A realEtcd is a running etcd, which the tests reach without the importer's code.
type realEtcd struct {
	t    *testing.T
	url  string
	http *http.Client
}

type etcdResponse struct {
	Header struct {
		Revision int `json:",string"`
	}
	KVs []struct{ Key, Value []byte }
}

func startEtcd(t *testing.T) *realEtcd {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.NoError(t, err)
	e := &realEtcd{t, "http://" + l.Addr().String(), &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 16}}}
	testkit.NoError(t, l.Close())
	cmd := exec.Command("etcd", "--data-dir", t.TempDir(), "--unsafe-no-fsync", "--listen-peer-urls", "http://127.0.0.1:0",
		"--listen-client-urls", e.url, "--advertise-client-urls", e.url)
	testkit.NoError(t, cmd.Start())
	t.Cleanup(func() { cmd.Process.Kill(); cmd.Wait() })
	e2e.Eventually(t, func() string {
		r, err := e.http.Get(e.url + "/version")
		if err != nil {
			return err.Error()
		}
		defer r.Body.Close()
		version, _ := io.ReadAll(r.Body)
		t.Logf("%s", version)
		return ""
	})
	return e
}

func (e *realEtcd) post(path string, request etcdObject) (response etcdResponse) {
	body, _ := json.Marshal(request)
	r, err := e.http.Post(e.url+"/v3/"+path, "application/json", bytes.NewReader(body))
	if err != nil {
		e.t.Error(err)
		return response
	}
	defer r.Body.Close()
	if body, err = io.ReadAll(r.Body); err != nil || r.StatusCode != 200 || json.Unmarshal(body, &response) != nil {
		e.t.Errorf("%s: %v, %s", path, err, body)
	}
	return response
}

func etcdRange(prefix string) etcdObject {
	return etcdObject{"key": []byte(prefix), "range_end": []byte(prefix + "\xff\xff")}
}

// fill writes n revisions, each within one directory, and returns the directory of each.
func (e *realEtcd) fill(n int) []string {
	const writers = 8
	dirs := make([]string, n+2)
	var wg sync.WaitGroup
	for w := range writers {
		wg.Go(func() {
			random := rand.New(rand.NewPCG(1, uint64(w)))
			for i := w; i < n && !e.t.Failed(); i += writers {
				dir := fmt.Sprintf("d/%03d/", random.IntN(500))
				var ops []etcdObject
				// The first put ensures a revision. Values are binary, and some are empty.
				for _, k := range random.Perm(4)[:1+random.IntN(3)] {
					value := bytes.Repeat([]byte{byte(i), byte(i >> 8), 0xff, 0}, random.IntN(30))
					key := dir + []string{"a", "b\xfe\x00", "s/1", "s/2"}[k]
					ops = append(ops, etcdObject{"request_put": etcdObject{"key": []byte(key), "value": value}})
					if k < 2 && len(ops) == 1 && random.IntN(2) == 0 {
						ops = append(ops, etcdObject{"request_delete_range": etcdRange(dir + "s/")})
						break
					}
				}
				dirs[e.post("kv/txn", etcdObject{"success": ops}).Header.Revision] = dir
			}
		})
	}
	if wg.Wait(); e.t.Failed() {
		e.t.FailNow()
	}
	return dirs
}

// wantEqual compares the keys under prefix in etcd at a revision and in the ledger as of seq.
func (e *realEtcd) wantEqual(c *client.Client, prefix string, revision int, seq uint64) {
	request, want, got := etcdRange(prefix), map[string]string{}, map[string]string{}
	request["revision"] = revision
	for _, kv := range e.post("kv/range", request).KVs {
		want["etcd/"+string(kv.Key)] = string(kv.Value)
	}
	for entry, err := range c.Range(e.t.Context(), client.RangeOptions{Prefix: "etcd/" + prefix, AsOfSeq: &seq}) {
		testkit.NoError(e.t, err)
		got[entry.Key] = string(entry.Value)
	}
	if !maps.Equal(got, want) {
		e.t.Fatalf("revision %d, seq %d: the ledger has %q, and etcd %q", revision, seq, got, want)
	}
}

// TestEtcdImportKilled reads, at every revision, the directory that changed from both sides, and
// checks that the ledger changed nothing else.
func TestEtcdImportKilled(t *testing.T) {
	d, e, n := e2e.NewWorkspace(t), startEtcd(t), *etcdRevisions
	dirs := e.fill(n)
	c, err := client.New([]string{d.URL("")}, client.Options{})
	testkit.NoError(t, err)
	newImport := func() *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), filepath.Join(e2e.BinDir(), "scribe"), "import", "--from", "etcd", e.url,
			"--prefix", "etcd/", "--endpoint", d.URL(""))
		cmd.Env = e2e.CleanEnv()
		return cmd
	}
	first := newImport()
	testkit.NoError(t, first.Start())
	testkit.Eventually(t, 10*time.Minute, func() string {
		if _, err := c.Get(t.Context(), fmt.Sprintf("migrations/etcd/@%012d", n/2), client.GetOptions{}); err != nil {
			return err.Error()
		}
		return ""
	})
	first.Process.Kill()
	first.Wait()

	second, began := newImport(), time.Now()
	out, err := second.CombinedOutput()
	testkit.NoError(t, err)
	t.Logf("resumed in %v, with %v of CPU time and %d KiB:\n%s", time.Since(began),
		second.ProcessState.UserTime()+second.ProcessState.SystemTime(), second.ProcessState.SysUsage().(*syscall.Rusage).Maxrss, out)
	if bytes.Contains(out, []byte(": 0 written")) {
		t.Fatal("the first import had finished writing when it was killed")
	}

	revision, batch := 2, client.Batch{}
	for entry, err := range c.Entries(t.Context(), client.EntriesOptions{KeysOnly: true}) {
		testkit.NoError(t, err)
		switch {
		case entry.Op != client.OpPut && entry.Op != client.OpDelete:
		case entry.Batch.Count == 0 || batch.Count != 0 && entry.Batch != batch:
			t.Fatalf("revision %d is not in one batch", revision)
		case entry.Key == fmt.Sprintf("migrations/etcd/@%012d", revision):
			if e.wantEqual(c, dirs[revision], revision, entry.Seq); revision%5000 == 1 {
				e.wantEqual(c, "d/", revision, entry.Seq)
			}
			revision, batch = revision+1, client.Batch{}
		case revision > n+1 || !strings.HasPrefix(entry.Key, "etcd/"+dirs[revision]):
			t.Fatalf("revision %d has written %q", revision, entry.Key)
		default:
			batch = entry.Batch
		}
	}
	if revision != n+2 {
		t.Fatalf("the ledger has %d revisions, want %d", revision-2, n)
	}
}

// TestEtcdSplitGapAndLease imports a delete that exceeds a batch, and continues after a compaction.
func TestEtcdSplitGapAndLease(t *testing.T) {
	d, e := e2e.NewWorkspace(t), startEtcd(t)
	for i := range 100 {
		var ops []etcdObject
		for k := range 101 {
			ops = append(ops, etcdObject{"request_put": etcdObject{"key": fmt.Appendf(nil, "%d/%d/%d", k/100, i, k)}})
		}
		e.post("kv/txn", etcdObject{"success": ops})
	}
	e.post("kv/deleterange", etcdRange("0/"))
	command := "scribe import --from etcd " + e.url + " --prefix etcd/ 2>&1"
	d.WantOutput(command, "10000 deletes): 101 written", "several batches (1), most recently revision 102", "100 live keys")

	e.post("lease/grant", etcdObject{"ID": 7, "TTL": 3600})
	e.post("kv/put", etcdObject{"key": []byte("lock"), "lease": 7})
	e.post("kv/deleterange", etcdRange("1/"))
	e.post("kv/compaction", etcdObject{"revision": 104, "physical": true})
	d.WantOutput(command, "(1 put, 100 deletes): 1 written", "revisions 103 to 104", `such as "etcd/lock"`, "outside 1 gap, and 1 live key")
	d.WantOutput(command+" --json", `"written":0`, `"gaps":1,"splits":1,"leased_keys":1`)
}
