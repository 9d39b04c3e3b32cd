//go:build sdk

package sdk

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// An sdkEntry is a version in a driver's answer.
type sdkEntry struct {
	Key         []byte       `json:"key"`
	Seq         uint64       `json:"seq"`
	Deleted     bool         `json:"deleted"`
	Value       []byte       `json:"value"` // omitted for a tombstone
	ContentType string       `json:"content_type"`
	Batch       client.Batch `json:"batch"`
}

func newSDKEntry(e *client.Entry) *sdkEntry {
	return &sdkEntry{[]byte(e.Key), e.Seq, e.Op == client.OpDelete, e.Value, e.ContentType, e.Batch}
}

func (e *sdkEntry) String() string {
	if e == nil {
		return "null"
	}
	return fmt.Sprintf("%d deleted=%t %s %s %s", e.Seq, e.Deleted, cmp.Or(e.ContentType, "application/octet-stream"), e.Key, abbreviate(e.Value))
}

// abbreviate replaces a long value with its hash.
func abbreviate(value []byte) string {
	if len(value) > 100 {
		return fmt.Sprintf("%d bytes with SHA-256 %x", len(value), sha256.Sum256(value))
	}
	return string(value)
}

// read sends a read, and returns one line for each entry of its result.
func (d *driver) read(r sdkRequest) (lines []string, a sdkAnswer) {
	d.t.Helper()
	if a = d.call(r); a.Kind != "" {
		return nil, a
	}
	entries := make([]*sdkEntry, 1)
	var err error
	switch r["op"] {
	case "get":
		err = json.Unmarshal(a.OK, &entries[0])
	case "get_file":
		var receipt sdkReceipt
		value, readErr := os.ReadFile(fieldOf[string](r, "path"))
		err = errors.Join(readErr, json.Unmarshal(a.OK, &receipt))
		lines, entries = []string{fmt.Sprint(receipt.Seq, " ", abbreviate(value))}, nil
	default:
		err = json.Unmarshal(a.OK, &entries)
	}
	if err != nil {
		d.t.Errorf("%v: %v in %v", r, err, a)
	}
	for _, e := range entries {
		lines = append(lines, e.String())
	}
	return lines, a
}

// wantRead sends reads, each of which must return the correct result for a ledger with the given
// entries.
func (d *driver) wantRead(entries []*client.Entry, reads ...sdkRequest) {
	d.t.Helper()
	for _, r := range reads {
		if got, a := d.read(r); a.Kind != "" || !slices.Equal(got, r.correctResult(entries)) {
			d.t.Errorf("%v: %v\ngot  %.200q\nwant %.200q", r, a, got, r.correctResult(entries))
		}
	}
}

// correctResult returns the lines that a read must return from a ledger with these entries. It does
// not evaluate filters.
func (r sdkRequest) correctResult(entries []*client.Entry) (lines []string) {
	seq, asOf, at := r.seq("seq"), r.seq("as_of"), fieldOf[time.Time](r, "as_of_time")
	prefix, start, end, from := r.text("prefix"), r.text("start"), r.text("end"), fieldOf[uint64](r, "from")
	fromTime, toTime := fieldOf[time.Time](r, "from_time"), fieldOf[time.Time](r, "to_time")
	selects := func(e *client.Entry) bool {
		return (seq == nil || e.Seq == *seq) && (asOf == nil || e.Seq <= *asOf) && (at.IsZero() || !e.Time.After(at)) &&
			strings.HasPrefix(e.Key, prefix) && e.Key >= start && (end == "" || e.Key < end) && e.Seq >= from &&
			!e.Time.Before(fromTime) && (toTime.IsZero() || e.Time.Before(toTime)) && (r["key"] == nil || e.Key == r.text("key"))
	}
	var list []*client.Entry
	switch r["op"] {
	case "get_many":
		for _, key := range fieldOf[[][]byte](r, "keys") {
			lines = append(lines, keyRequest("get", string(key)).correctResult(entries)...)
		}
	case "get", "get_file":
		if list = e2e.LiveWhere(entries, selects); len(list) == 0 {
			return []string{"null"}
		} else if r["op"] == "get_file" {
			return []string{fmt.Sprint(list[0].Seq, " ", abbreviate(list[0].Value))}
		}
	case "history":
		list = e2e.VersionsWhere(entries, selects)
	case "range":
		if list = e2e.LiveWhere(entries, selects); fieldOf[bool](r, "reverse") {
			slices.Reverse(list)
		}
	case "evidence":
		if list = e2e.LiveWhere(entries, selects); fieldOf[bool](r, "history") {
			list = e2e.VersionsWhere(entries, selects)
			slices.Reverse(list)
		}
	case "entries", "watch":
		list = e2e.VersionsWhere(entries, selects)
		slices.Reverse(list)
		list = list[:min(len(list), cmp.Or(fieldOf[int](r, "count"), len(list)))]
	}
	for _, e := range list {
		lines = append(lines, newSDKEntry(e).String())
	}
	return lines
}

// A ledgerReader reads a ledger directly, as the model for a client under test.
type ledgerReader struct {
	*client.Client
	mu   sync.Mutex
	read []*client.Entry // indexed by seq; guarded by mu
}

func newLedgerReader(t *testing.T, o client.Options, endpoints ...string) *ledgerReader {
	c, err := client.New(endpoints, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.CloseIdleConnections)
	return &ledgerReader{Client: c}
}

// entries returns all entries of the ledger.
func (l *ledgerReader) entries(t *testing.T) []*client.Entry {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	for e, err := range l.Entries(t.Context(), client.EntriesOptions{From: uint64(len(l.read))}) {
		if err != nil {
			t.Fatal(err)
		}
		l.read = append(l.read, e)
	}
	return l.read
}

// wantWrites checks that the ledger's entries under prefix are exactly want, in order. Each is
// "key=value" or "key deleted", without the prefix. It returns their seqs.
func (l *ledgerReader) wantWrites(t *testing.T, prefix string, want ...string) (seqs []uint64) {
	t.Helper()
	var got []string
	for _, e := range l.entries(t) {
		if key, ok := strings.CutPrefix(e.Key, prefix); ok && e.Op == client.OpPut {
			got, seqs = append(got, key+"="+abbreviate(e.Value)), append(seqs, e.Seq)
		} else if ok && e.Op == client.OpDelete {
			got, seqs = append(got, key+" deleted"), append(seqs, e.Seq)
		}
	}
	same := 0
	for same < min(len(got), len(want)) && got[same] == want[same] {
		same++
	}
	if same < max(len(got), len(want)) {
		t.Fatalf("%s has %d writes, want %d; after the first %d:\ngot  %q\nwant %q", prefix, len(got), len(want), same,
			got[same:min(same+5, len(got))], want[same:min(same+5, len(want))])
	}
	return seqs
}

func bulkEntry(prefix string, i, size int) (key, value string) {
	value = fmt.Sprint("v", i)
	return fmt.Sprintf("%s%08d", prefix, i), value + strings.Repeat(".", max(0, size-len(value)))
}

// wantBulk checks that each entry of a bulk write is in the ledger once, at the seq of its receipt.
func (l *ledgerReader) wantBulk(t *testing.T, r sdkRequest, receipt sdkReceipt) {
	t.Helper()
	var want []string
	for i := range fieldOf[int](r, "count") {
		key, value := bulkEntry("", i, fieldOf[int](r, "value_size"))
		want = append(want, key+"="+abbreviate([]byte(value)))
	}
	wantSeqs(t, receipt.Seqs, l.wantWrites(t, r.text("prefix"), want...))
}

func wantSeqs(t *testing.T, receipts, ledger []uint64) {
	t.Helper()
	if !slices.Equal(receipts, ledger) {
		t.Errorf("the receipts have the seqs %.300s, and the ledger has %.300s", fmt.Sprint(receipts), fmt.Sprint(ledger))
	}
}

// addKey creates an access key, and returns its secret.
func (l *ledgerReader) addKey(t *testing.T, key client.AccessKey) string {
	t.Helper()
	secret := client.DrawSecret()
	if _, err := l.AddKey(t.Context(), client.NewAccessKey{AccessKey: key, Secret: secret, PartialPrefix: true}); err != nil {
		t.Fatal(err)
	}
	return secret
}
