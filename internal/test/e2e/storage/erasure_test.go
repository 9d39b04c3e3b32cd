package storage

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

const (
	erasedSubject = "marked-name-5e1c@example.com"
	controlValue  = "marked control value without a subject"
	keptValue     = "marked value of another subject"
)

// erasedValues are the values of erasedSubject, by key.
var erasedValues = map[string]string{
	"p/put":    "marked value of a put",
	"p/large":  strings.Repeat("marked value that fills blocks, ", 2000),
	"p/batch":  "marked value of a batch",
	"p/stream": "marked value of a stream",
	"p/late":   "marked value that is only in the log",
}

// An erasureSite is three voters and a replica, whose cold tier is a bucket with Object Lock and whose
// key store is another bucket.
type erasureSite struct {
	*e2e.Cluster
	s3Dir  string   // has every version of every object
	work   string   // has the backups, the proofs and the audit files
	reader []string // the environment of a process that reads the archive or a backup
	bucket string
}

func newErasureSite(t *testing.T) *erasureSite {
	s := &erasureSite{s3Dir: t.TempDir(), work: t.TempDir()}
	s3, err := s3test.Run(s3test.VersityGW, s.s3Dir, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s3.Stop)
	keyStore := []string{e2e.NewMasterKeyFile(t).Env()}
	for _, variable := range s3.Environ() {
		keyStore = append(keyStore, strings.Replace(variable, "_TIER_", "_ERASURE_", 1))
	}
	s.bucket, s.reader = "s3://"+s3.LockedBucket, append(s3.Environ(), keyStore...)
	s.Cluster = e2e.NewCluster(t, e2e.ClusterOptions{Env: append(e2e.S3Env(s3, keyStore...), "SCRIBE_TIER_S3_BUCKET="+s3.LockedBucket,
		"SCRIBE_TIER_S3_OBJECT_LOCK=true", "SCRIBE_LOG_LEVEL=trace", "SCRIBE_STORAGE_COMPRESSION=none")}) // for the search
	s.AddJoiner(s.Nodes[0]).OwnEnv = []string{"SCRIBE_CLUSTER_LEARNER=true"}
	for _, p := range s.Nodes {
		p.Start("SCRIBE_ACCESS_AUDIT_FILE=" + s.path(fmt.Sprint("audit-", p.ID)))
	}
	s.AwaitReady(s.Nodes...)
	return s
}

func (s *erasureSite) path(name string) string { return filepath.Join(s.work, name) }

// scribe runs a command that must succeed, and returns its output.
func (s *erasureSite) scribe(args ...string) string {
	s.T.Helper()
	code, stdout, stderr := e2e.Run(s.T, append([]string{"SCRIBE_ENDPOINT=" + s.Nodes[0].URL("")}, s.reader...), "scribe", args...)
	if code != 0 {
		s.T.Fatalf("scribe %s: exit status %d\n%s%s", strings.Join(args, " "), code, stdout, stderr)
	}
	return stdout
}

// encodingsOf returns b as it is, in hexadecimal, and in base64 at each offset within a longer text.
func encodingsOf(b []byte) [][]byte {
	encodings := [][]byte{b, hex.AppendEncode(nil, b), bytes.ToUpper(hex.AppendEncode(nil, b))}
	for skip := range 3 {
		whole := b[skip : skip+(len(b)-skip)/3*3]
		encodings = append(encodings, base64.StdEncoding.AppendEncode(nil, whole), base64.URLEncoding.AppendEncode(nil, whole))
	}
	return encodings
}

// tracesOf returns the byte strings that would reveal a text: its start and its SHA-256, encoded.
func tracesOf(text string) [][]byte {
	sum := sha256.Sum256([]byte(text))
	return append(encodingsOf([]byte(text[:min(len(text), 64)])), encodingsOf(sum[:])...)
}

// readEverything returns the name and content of every file and object, and the output and metrics
// of every node.
func (s *erasureSite) readEverything() map[string][]byte {
	all := map[string][]byte{}
	for _, p := range s.Nodes {
		all[fmt.Sprint("the output of node ", p.ID)] = fmt.Append(nil, p.Logs)
		all[fmt.Sprint("the metrics of node ", p.ID)] = p.Get("/metrics").WantStatus(200).Body
	}
	for _, root := range []string{s.Dir, s.s3Dir, s.work} {
		if err := filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
			if err == nil && d.Type().IsRegular() {
				all[name], err = os.ReadFile(name)
				all[name] = append(all[name], name...)
			}
			if errors.Is(err, fs.ErrNotExist) { // the nodes are running
				return nil
			}
			return err
		}); err != nil {
			s.T.Fatal(err)
		}
	}
	return all
}

// wantNoTraces searches everything for the subject's name and values. The same search must find the
// control value in each of the folders.
func (s *erasureSite) wantNoTraces(folders ...string) {
	s.T.Helper()
	all := s.readEverything()
	search := func(text string) (found []string) {
		traces := tracesOf(text)
		for name, content := range all {
			if slices.ContainsFunc(traces, func(trace []byte) bool { return bytes.Contains(content, trace) }) {
				found = append(found, name)
			}
		}
		return found
	}
	for _, text := range slices.AppendSeq([]string{erasedSubject, keptValue}, maps.Values(erasedValues)) {
		if found := search(text); found != nil {
			s.T.Errorf("%.40q or its hash is in %q", text, found)
		}
	}
	found := search(controlValue)
	for _, folder := range folders {
		if !slices.ContainsFunc(found, func(name string) bool { return strings.HasPrefix(name, folder) }) {
			s.T.Errorf("the search did not find the control value in %s, only in %q", folder, found)
		}
	}
}

// wantGone checks that a node rejects reads of the erased values, and has the others.
func wantGone(s *e2e.Process, query string, status int, code string, keys ...string) {
	s.T.Helper()
	for _, key := range keys {
		s.Get("/v1/kv/"+key+query).WantProblem(status, code)
	}
	s.Get("/v1/kv/kept" + query).WantStatus(200).WantBody(keptValue)
	s.Get("/v1/kv/control" + query).WantStatus(200).WantBody(controlValue)
}

// TestErasureLeavesNoTrace checks that a subject's name and values are never stored or logged, that
// no copy of the ledger returns the values after an erasure, and that earlier proofs stay valid.
func TestErasureLeavesNoTrace(t *testing.T) {
	t.Parallel()
	s := newErasureSite(t)
	first, replica, leader := s.Nodes[0], s.Nodes[3], s.Leader()
	write := func(p *e2e.Peer, method, path, body string, status int, headers ...string) {
		p.Do(method, path, []byte(body), append(headers, "X-Scribe-Subject", erasedSubject)...).WantStatus(status)
	}
	op := func(key string) string {
		return fmt.Sprintf(`{"op":"put","key":%q,"value":%q}`, key, erasedValues[key])
	}
	first.Put("control", controlValue)
	first.Put("kept", keptValue, "X-Scribe-Subject", "another")
	write(s.Nodes[0], "PUT", "/v1/erasable/p/put", erasedValues["p/put"], 201, "Idempotency-Key", "put")
	write(s.Nodes[1], "PUT", "/v1/kv/p/large", erasedValues["p/large"], 201)
	write(s.Nodes[2], "POST", "/v1/batch", `{"ops":[`+op("p/batch")+`]}`, 201, "Content-Type", "application/json", "Idempotency-Key", "batch")
	if _, err := replica.Try(e2e.PlainClient(), "POST", "/v1/stream", []byte(op("p/stream")), // do would add an Idempotency-Key
		"Content-Type", "application/x-ndjson", "X-Scribe-Subject", erasedSubject); err != nil {
		t.Fatal(err)
	}
	archived := []string{"p/put", "p/large", "p/batch", "p/stream"}

	key := strings.TrimSpace(s.scribe("checkpoint", "--verifier-key"))
	trust, proof, evidence := s.path("trust"), s.path("put.tlog-proof"), s.path("evidence.json")
	s.scribe("verify", "p/put", "--verifier-key", key, "--state", trust, "--save", proof)
	s.scribe("evidence", "--prefix", "p/", "--no-values", "-o", evidence)
	s.scribe("backup", s.path("backup"))
	s.scribe("subject", "backup", s.path("keys.ndjson"))
	leader.Publish()
	write(first, "PUT", "/v1/erasable/p/late", erasedValues["p/late"], 201)
	reader := e2e.Start(t, e2e.Options{Args: []string{"--read-only", "--bucket", s.bucket}, Env: append(s.reader, "SCRIBE_ARCHIVE_REFRESH=30ms")})
	for _, key := range archived {
		reader.Get("/v1/kv/" + key).WantStatus(200).WantBody(erasedValues[key])
	}
	folders := []string{s.s3Dir, s.path("backup")}
	for _, p := range s.Nodes { // every member caches the key
		for key, value := range erasedValues {
			p.Get("/v1/kv/" + key).WantStatus(200).WantBody(value)
		}
		folders = append(folders, p.Dir)
	}
	s.wantNoTraces(folders...)

	replica.Kill()
	s.scribe("erase", erasedSubject, "--yes")
	write(first, "PUT", "/v1/erasable/p/put", erasedValues["p/put"], 201, "Idempotency-Key", "put")
	wantGone(reader, "", 500, "subject_key_missing", archived...)
	replica.Start()
	s.AwaitReady(replica)
	for _, p := range s.Nodes {
		wantGone(p.Process, "", 410, "erased", append(archived, "p/late")...)
		wantGone(p.Process, "?consistency=stale", 410, "erased", "p/put", "p/late")
		if list := p.Get("/v1/range?prefix=p/").WantStatus(200).Body; bytes.Count(list, []byte(`"erased":true`)) != len(erasedValues) {
			t.Errorf("node %d lists %s", p.ID, list)
		}
	}
	leader = s.Leader()
	leader.Seal()
	leader.Publish()
	awaitErased(reader, "p/late")
	wantGone(reader, "", 410, "erased", archived...)

	s.scribe("verify", "--proof", proof, "--verifier-key", key)
	s.scribe("verify", "--proof", evidence, "--verifier-key", key)
	s.scribe("verify", "p/put", "--state", trust) // the ledger extends the earlier checkpoint
	s.scribe("audit", "--verifier-key", key, "--state", trust, "--all")
	s.scribe("audit", "--verifier-key", key, "--bucket", s.path("backup"))

	// The backup predates the erasure, and so does the backup of the key store.
	s.scribe("restore", s.path("backup"), s.path("restored"))
	restored := e2e.Start(t, e2e.Options{Dir: s.path("restored"), Env: append(slices.Concat(e2e.SmallFiles(), s.reader), "SCRIBE_TIER_BACKEND=none",
		"SCRIBE_TIER_S3_BUCKET=")})
	restored.CLI(0, "disaster", "done", "erasures")
	awaitErased(restored, "p/put")
	s.scribe("subject", "restore", s.path("keys.ndjson"), "--endpoint", restored.URL(""))
	wantGone(restored, "", 410, "erased", archived...)
	for name, p := range map[string]*e2e.Process{"reader.log": reader, "restored.log": restored} {
		if err := os.WriteFile(s.path(name), []byte(p.Log.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s.wantNoTraces(append(folders, restored.Dir)...)
}

// awaitErased waits until a node has recorded the erasure of a value, which it must never return.
func awaitErased(s *e2e.Process, key string) {
	s.T.Helper()
	e2e.Eventually(s.T, func() string {
		switch r := s.Get("/v1/kv/" + key); r.Status {
		case 200:
			s.T.Fatalf("%s is %q", key, r.Body)
		case 410:
			return ""
		}
		return key + " is not erased yet"
	})
}
