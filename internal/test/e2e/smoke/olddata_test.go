package smoke

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/olddata"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// The data directories of earlier releases hold what their nodes served, and accept new writes. The
// files that their users kept remain valid.
func TestOldDirectories(t *testing.T) {
	for _, set := range olddata.Sets {
		t.Run(set.String(), func(t *testing.T) {
			t.Parallel()
			old := unpackOldLedger(t, set)
			nodes := old.startMembers()
			for _, node := range nodes {
				old.checkEntries(node, len(old.entries))
				old.checkRoot(node)
				old.checkProofs(node)
			}

			node := nodes[0]
			old.checkRetries(node)
			node.Put("greeting", "hello again")
			if set.Members == 1 {
				old.checkUserFiles(node)
				old.checkFeatures(node)
			}
		})
	}
}

// The archives and backups of earlier releases restore to the entries that their nodes served.
func TestOldArchivesAndBackups(t *testing.T) {
	for _, set := range olddata.Sets {
		if set.Members > 1 {
			continue
		}
		t.Run(set.String(), func(t *testing.T) {
			t.Parallel()
			old := unpackOldLedger(t, set)
			old.wantOutput(nil, "fsck node-1", "clean")
			old.wantOutput(nil, "fsck --bucket store", "clean")

			fromArchive := old.launch("from-archive", "--restore-from", old.path("store"))
			old.finishRestore(fromArchive)
			old.checkEntries(fromArchive, old.readNumber("want/archived-seq")+1)
			fromArchive.Kill()
			if set.Level == 0 {
				return // That release had no backups.
			}

			// A second copy has stores that the first restore has not taken over.
			old = unpackOldLedger(t, set)
			old.env = slices.DeleteFunc(old.env, func(v string) bool {
				lacksKeys := set.Level == 5 // That release's backups need a copy of the key store.
				return strings.HasPrefix(v, "SCRIBE_TIER_DIR=") || (strings.HasPrefix(v, "SCRIBE_ERASURE_DIR=") && !lacksKeys)
			})
			old.wantOutput(nil, "restore backup from-backup", "")
			fromBackup := old.launch("from-backup")
			old.finishRestore(fromBackup)
			size := old.readNumber("want/backup-size")
			if set.Level <= 5 {
				// The backups of those releases omit the segment records that follow the last write.
				for string(old.entries[size-1]["op"]) == `"segment"` {
					size--
				}
			}
			old.checkEntries(fromBackup, size)
		})
	}
}

// An oldLedger is an unpacked set of package olddata.
type oldLedger struct {
	olddata.Set
	t        *testing.T
	dir      string
	env      []string      // the settings of its nodes
	adminKey string        // empty if the ledger requires no access key
	entries  []listedEntry // as the old node listed them
}

// A listedEntry has the JSON fields of an entry in a list.
type listedEntry map[string]json.RawMessage

func parseListedEntries(t *testing.T, ndjson []byte) (entries []listedEntry) {
	for line := range bytes.Lines(ndjson) {
		var entry listedEntry
		testkit.NoError(t, json.Unmarshal(line, &entry))
		entries = append(entries, entry)
	}
	return entries
}

func unpackOldLedger(t *testing.T, set olddata.Set) *oldLedger {
	old := &oldLedger{Set: set, t: t, dir: set.Unpack(t)}
	// A compaction or a download would replace the old segments before the test has read them.
	old.env = []string{"SCRIBE_TIER_DIR=" + old.path("store"), "SCRIBE_STORAGE_COMPACT_FAN_IN=0",
		"SCRIBE_TIER_POLICY_FETCH_READS=0", "SCRIBE_STORAGE_WAL_FILE_BYTES=1MiB"}
	if set.Members == 1 && set.Level >= 4 {
		old.adminKey = strings.TrimSpace(string(old.read("user/admin.key")))
	}
	if old.hasSubjects() {
		old.env = append(old.env, "SCRIBE_ERASURE_DIR="+old.path("keys"), e2e.MasterKeyVariable+old.path("user/master.key"))
	}
	old.entries = parseListedEntries(t, old.read("want/entries.ndjson"))
	return old
}

func (old *oldLedger) hasSubjects() bool { return old.Members == 1 && old.Level >= 5 }

func (old *oldLedger) path(name string) string { return filepath.Join(old.dir, name) }

func (old *oldLedger) read(name string) []byte {
	old.t.Helper()
	data, err := os.ReadFile(old.path(name))
	testkit.NoError(old.t, err)
	return data
}

func (old *oldLedger) readNumber(name string) int {
	old.t.Helper()
	n, err := strconv.Atoi(strings.TrimSpace(string(old.read(name))))
	testkit.NoError(old.t, err)
	return n
}

// launch starts a node on a folder of the set, without waiting for it.
func (old *oldLedger) launch(folder string, args ...string) *e2e.Process {
	node := e2e.Launch(old.t, e2e.Options{Dir: old.path(folder), Env: old.env, Args: args})
	if old.adminKey != "" {
		node.Key.Store(&old.adminKey)
	}
	return node
}

// startMembers starts every member on its old directory, and waits until all are ready.
func (old *oldLedger) startMembers() (nodes []*e2e.Process) {
	if old.Members == 1 {
		nodes = append(nodes, old.launch("node-1"))
	} else {
		old.ReservePorts(old.t)
		for id := 1; id <= old.Members; id++ {
			nodes = append(nodes, old.launchMember(id))
		}
	}
	for _, node := range nodes {
		node.AwaitReady()
	}
	return nodes
}

// finishRestore waits until a restored node serves all values.
func (old *oldLedger) finishRestore(node *e2e.Process) {
	node.AwaitReady()
	if old.hasSubjects() {
		old.wantOutput(node, "disaster done erasures", "")
	}
}

// wantOutput runs scribe as the admin of node, which is nil for an offline command. The command must
// succeed and print text. An argument that names a file or a folder of the set stands for its path.
func (old *oldLedger) wantOutput(node *e2e.Process, command, text string) {
	old.t.Helper()
	args := strings.Fields(command)
	for i := 1; i < len(args); i++ {
		_, err := os.Stat(old.path(args[i]))
		if err == nil || args[i] == "from-backup" {
			args[i] = old.path(args[i])
		}
	}
	var env []string
	if node != nil {
		env = []string{"SCRIBE_ENDPOINT=" + node.URL(""), "SCRIBE_KEY=" + old.adminKey}
	}
	status, out, errs := e2e.Run(old.t, env, "scribe", args...)
	if status != 0 || !strings.Contains(out+errs, text) {
		old.t.Errorf("scribe %s: exit status %d, want 0 and %q\n%s%s", command, status, text, out, errs)
	}
}

// checkEntries compares the first count entries, including their values, with the old node's. An
// entry may have gained fields.
func (old *oldLedger) checkEntries(node *e2e.Process, count int) {
	old.t.Helper()
	list := node.Do("GET", "/v1/entries?from=0", nil, "Accept", "application/x-ndjson").WantStatus(200)
	got := parseListedEntries(old.t, list.Body)
	if count == 0 || len(got) < count {
		old.t.Fatalf("%s has %d entries, want at least %d", node.Dir, len(got), count)
	}
	for seq, want := range old.entries[:count] {
		for field, value := range want {
			if !bytes.Equal(got[seq][field], value) {
				old.t.Fatalf("%s: entry %d has the %s %s, want %s", node.Dir, seq, field, got[seq][field], value)
			}
		}
	}
}

// wantResponse compares the fields that T has in a response and in a file of the old node's.
func wantResponse[T any](old *oldLedger, response *e2e.Response, file string) {
	old.t.Helper()
	var got, want T
	testkit.NoError(old.t, json.Unmarshal(response.Body, &got))
	testkit.NoError(old.t, json.Unmarshal(old.read(file), &want))
	if reflect.ValueOf(want).IsZero() || !reflect.DeepEqual(got, want) {
		old.t.Errorf("%s: got %+v, want %+v", response.What, got, want)
	}
}

func (old *oldLedger) checkRoot(node *e2e.Process) {
	old.t.Helper()
	type consistency struct {
		To    uint64
		Root  string `json:"to_root"`
		Proof []string
	}
	response := node.Get(fmt.Sprint("/v1/proof/consistency?from=1&to=", len(old.entries)))
	wantResponse[consistency](old, response.WantStatus(200), "want/consistency.json")
}

// checkProofs compares the proof of one entry of each round. It omits the path in the ledger tree,
// which changes as the ledger grows.
func (old *oldLedger) checkProofs(node *e2e.Process) {
	old.t.Helper()
	type record struct {
		Seq    uint64
		Record string
	}
	type sealedRecord struct {
		record
		Segment struct {
			ID, Root string
			Ordinal  uint64
			Proof    []string
		}
	}
	for round := 1; round <= 4; round++ {
		response := node.Get(fmt.Sprint("/verify/once/", round)).WantStatus(200)
		wantResponse[sealedRecord](old, response, fmt.Sprintf("want/proof-%d.json", round))
	}
	wantResponse[record](old, node.Get("/verify/once/5").WantStatus(200), "want/proof-5.json")
}

// checkRetries repeats the writes that had an idempotency key. Each must get its first receipt, also
// where the old level hashed the request as it was sent.
func (old *oldLedger) checkRetries(node *e2e.Process) {
	old.t.Helper()
	type receipt struct {
		Seq      uint64
		FirstSeq uint64 `json:"first_seq"`
		Time     string
	}
	const ops = `{"ops": [{"op": "put", "key": "left", "value": "l"}, {"op": "put", "key": "right", "value": "r"}]}`
	for round := 1; round <= 5; round++ {
		put, batch := fmt.Sprint("put-", round), fmt.Sprint("batch-", round)
		response := node.Do("PUT", fmt.Sprint("/v1/kv/once/", round), []byte("once"),
			"Idempotency-Key", put, "Content-Type", "text/plain")
		wantResponse[receipt](old, response.WantStatus(201), "want/"+put+".json")
		response = node.Do("POST", "/v1/batch", []byte(ops), "Idempotency-Key", batch, "Content-Type", "application/json")
		wantResponse[receipt](old, response.WantStatus(201), "want/"+batch+".json")
	}
	node.Do("PUT", "/v1/kv/once/1", []byte("twice"), "Idempotency-Key", "put-1").WantProblem(422, "idempotency_mismatch")
}

// checkUserFiles verifies the saved proofs, and continues from the state files.
func (old *oldLedger) checkUserFiles(node *e2e.Process) {
	old.t.Helper()
	if old.Level == 0 {
		old.wantOutput(node, "verify greeting --state user/client.state", "")
		return
	}
	const trust = " --verifier-key user/ledger.pub"
	saved := []string{"inclusion.tlog-proof"}
	if old.Level >= 5 {
		saved = append(saved, "latest.json", "range.json", "evidence.html", "index.json", "receipt.json")
	}
	for _, name := range saved {
		command := "verify --proof user/saved-" + name + trust
		if old.Level == 5 && name == "index.json" {
			command += " --allow-incomplete" // The index has no supplement.
		}
		old.wantOutput(nil, command, "")
	}
	old.wantOutput(node, "verify greeting --state user/client.state"+trust, "")
	if old.Level >= 6 {
		old.wantOutput(node, "verify shop/item --state user/shop.state --access-key-file user/shop.key"+trust, "")
	}
	old.wantOutput(node, "audit --state user/audit.state"+trust, "")
	// From level 6, the ledger holds extract records, which only a full audit reads again.
	old.wantOutput(node, "audit"+trust, "")
}

// checkFeatures uses the index, the subjects and the balances that the old level has stored.
func (old *oldLedger) checkFeatures(node *e2e.Process) {
	old.t.Helper()
	if old.Level >= 5 {
		query := "index query "
		if old.Level == 5 {
			query += "--allow-incomplete " // The indexes have no supplement.
		}
		old.wantOutput(node, query+"by-customer --eq ann --limit 1", "orders/1")
		old.wantOutput(node, query+"by-amount --eq 5", "orders/5")
		// Below level 7, the segments have no subject index.
		old.wantOutput(node, "erase leaving --scan-older --yes", "")
		node.Get("/v1/kv/people/leaving/1").WantStatus(410)
		old.wantOutput(node, "get people/kept/1", "kept 1")
	}
	if old.Level >= 6 {
		old.wantOutput(node, "add balance 10 --idempotency-key add-1", "balance 10")
		old.wantOutput(node, "add balance 1 --verifier-key user/ledger.pub", "balance 51")
	}
	if old.Level >= 9 {
		old.wantOutput(node, "pay transfers/1 accounts/bank accounts/ann 5", "applied_before")
	}
}
