package interop

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/torchwood"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// TestLedger runs all tools against one ledger of over 100,000 entries, held in cold segments, a
// local segment and the memtable, while writes continue.
func TestLedger(t *testing.T) {
	t.Parallel()
	l := &ledger{cluster: startCluster(t, 3, newKey(t))}
	l.keepWriting(t, "meanwhile", 100*time.Millisecond)
	l.fill(t)
	l.download(t)

	t.Run("TesseraFsck", l.testTesseraFsck)
	t.Run("TesseraClient", l.testTesseraClient)
	t.Run("Headers", l.testHeaders)
	t.Run("EveryWidth", l.testEveryWidth)
	t.Run("Inclusion", l.testInclusion)
	t.Run("Consistency", l.testConsistency)
	t.Run("Portable", l.testPortable)
	t.Run("EveryByte", l.testEveryByte)
	t.Run("Substitutions", l.testSubstitutions)

	testkit.NoError(t, l.hasTiers(t, "cold", "cold", "cold", "local"))
	l.awaitCheckpoint(t, l.tree.N, l.key.signed)
}

// A ledger is a cluster, the entries that the test wrote, and the data that the tools read back.
type ledger struct {
	*cluster
	written []entry

	tree    tlog.Tree                    // from a checkpoint that covers all written entries
	records [][]byte                     // by seq
	hashes  *torchwood.HashReaderOverlay // computed from the records
}

// An entry is a batch operation and its assigned seq.
type entry struct {
	Op    string `json:"op"`
	Key   string `json:"key"`
	Value string `json:"value,omitempty"`
	seq   int64
}

// fill writes ten batches, and seals and evicts between them.
func (l *ledger) fill(t *testing.T) {
	for i := range 10 {
		l.writeBatch(t, l.node(i))
		if i%2 == 1 && i < 8 {
			l.leader(t).call(t, nil, "POST", "/v1/admin/seal", "")
		}
		if i == 5 {
			testkit.AwaitSuccess(t, func() error {
				for _, n := range l.nodes {
					n.call(t, nil, "POST", "/v1/admin/tier?evict=1", "")
				}
				return l.hasTiers(t, "cold", "cold", "cold")
			})
		}
	}
	testkit.AwaitSuccess(t, func() error { return l.hasTiers(t, "cold", "cold", "cold", "local") })
}

// writeBatch writes 10,000 entries whose key order differs from their seq order: new keys, new
// versions, deletes and one key of maximum length.
func (l *ledger) writeBatch(t *testing.T, n *node) {
	ops := make([]entry, 10_000)
	for i := range ops {
		k := len(l.written) + i
		ops[i] = entry{Op: "put", Key: fmt.Sprint("key/", k*7919%70_001), Value: fmt.Sprint("value ", k)}
		if k > len(ops) && i%100 == 99 {
			ops[i] = entry{Op: "delete", Key: l.written[k-len(ops)-1].Key}
		}
	}
	ops[0].Key = strings.Repeat("k", 4096)
	body, err := json.Marshal(map[string]any{"ops": ops})
	testkit.NoError(t, err)
	var r struct {
		First int64 `json:"first_seq"`
	}
	n.call(t, &r, "POST", "/v1/batch", string(body), "Content-Type", "application/json", "Idempotency-Key", rand.Text())
	for i := range ops {
		ops[i].seq = r.First + int64(i)
	}
	l.written = append(l.written, ops...)
}

type segment struct {
	ID, Tier string
	Last     int64 `json:"last_seq"`
	Entries  int64
	Root     hexHash `json:"merkle_root"`
}

func (n *node) segments(t *testing.T) []segment {
	var list struct{ Segments []segment }
	n.get(t, &list, "/v1/segments")
	return list.Segments
}

// hasTiers checks where each node stores its oldest segments.
func (l *ledger) hasTiers(t *testing.T, want ...string) error {
	for _, n := range l.nodes {
		var got []string
		for _, s := range n.segments(t) {
			got = append(got, s.Tier)
		}
		if len(got) < len(want) || !slices.Equal(got[:len(want)], want) {
			return fmt.Errorf("the segments of node %d are %q, want %q", n.id, got, want)
		}
	}
	return nil
}

// download reads and authenticates all records with torchwood's client, and compares them with what
// was written.
func (l *ledger) download(t *testing.T) {
	l.tree = l.awaitCheckpoint(t, l.written[len(l.written)-1].seq, l.key.signed)
	fetcher, err := torchwood.NewTileFetcher(l.node(0).url)
	testkit.NoError(t, err)
	client, err := torchwood.NewClient(fetcher)
	testkit.NoError(t, err)
	l.hashes = torchwood.NewHashReaderOverlay(0, nil)
	for _, record := range client.AllEntries(t.Context(), l.tree, 0) {
		l.records = append(l.records, bytes.Clone(record))
		testkit.NoError(t, l.hashes.AppendRecordHash(tlog.RecordHash(record)))
	}
	testkit.NoError(t, client.Err())
	if root := l.root(t, int64(len(l.records))); root != l.tree.Hash {
		t.Fatalf("root of %d records = %v, but the checkpoint has %v", len(l.records), root, l.tree)
	}
	for _, e := range l.written {
		e.checkRecord(t, l.records[e.seq])
	}
}

func (l *ledger) root(t *testing.T, size int64) tlog.Hash {
	root, err := tlog.TreeHash(size, l.hashes)
	testkit.NoError(t, err)
	return root
}

// checkRecord compares a record with the encoding in docs/reference/format/record.md. Only the time
// is chosen by the ledger.
func (e entry) checkRecord(t *testing.T, record []byte) {
	want := []byte{1, 1}
	if e.Op == "delete" {
		want[1] = 2
	}
	want = append(binary.BigEndian.AppendUint64(want, uint64(e.seq)), record[10:18]...)
	want = append(binary.BigEndian.AppendUint16(want, uint16(len(e.Key))), e.Key...)
	want = append(want, 0, 0) // no content type, no principal
	sum := sha256.Sum256([]byte(e.Value))
	want = append(binary.BigEndian.AppendUint64(want, uint64(len(e.Value))), sum[:]...)
	if !bytes.Equal(record, want) {
		t.Fatalf("the record of %+v is %x, want %x", e, record, want)
	}
}
