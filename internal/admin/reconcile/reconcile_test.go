package reconcile

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
)

// Histories are written as words: "k=v" is a put, "k" a delete. A value that begins with L is too
// large for a batch. Commas join the operations of a batch, and "#key" is an idempotency key. In a
// lost write, a final "?key" or "?start-end" is a check, and a final "?" makes the reads unknown.
const largePadding = 9000

func valueOf(short string) []byte {
	if strings.HasPrefix(short, "L") {
		return append([]byte(short), make([]byte, largePadding)...)
	}
	return []byte(short)
}

// contentTypeOf makes a value with a plus sign the result of an add, and one with a dollar sign the
// record of a transfer.
func contentTypeOf(value []byte) string {
	if bytes.HasPrefix(value, []byte("$")) {
		return integer.TransferContentType
	}
	if bytes.HasPrefix(value, []byte("+")) {
		return integer.ContentType
	}
	return "text/x"
}

// fork is a running ledger, and the tail of another history of it.
type fork struct {
	*testing.T
	node   *node.Node
	user   *client.Client
	tail   *Tail
	before func() error // called before each write by tail

	connect     func(client.Options) *client.Client
	lostEntries []*client.Entry // precede the lost writes in tailOf

	failovers int          // selects the former cluster in tailOf
	received  atomic.Int64 // response bytes read by tail
}

func (f *fork) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *fork) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method != http.MethodGet && f.before != nil {
		if err := f.before(); err != nil {
			return nil, err
		}
	}
	resp, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		return resp, err
	}
	resp.Body = countedBody{resp.Body, &f.received}
	return resp, nil
}

func newFork(t *testing.T, common, lost, since string) *fork {
	f := &fork{T: t}
	server := nodetest.Start(t, nodetest.ServerOptions{
		KeyStore:    objstore.NewMem(objstore.MemOptions{}),
		EditOptions: func(_ *node.Options, api *httpapi.Options) { api.MaxBatchBytes = largePadding },
	})
	f.node, f.user, f.connect = server.Node, server.Client, server.Connect
	f.must(f.node.ConfirmUpgrade(t.Context()))
	f.write(common)
	found := f.tailOf(lost)
	f.write(since)
	c := server.Connect(client.Options{Rounds: 1, HTTPClient: &http.Client{Transport: f}})
	var err error
	f.tail, err = Open(t.Context(), c, found, "")
	f.must(err)
	t.Cleanup(f.tail.Close)
	return f
}

// tailOf returns a tail with the ledger's current entries followed by the given writes.
func (f *fork) tailOf(lost string) recovery.FoundTail {
	var tree tlog.Frontier
	var entries, file bytes.Buffer
	members, _ := raft.NewMembership(raft.Member{ID: 1, Role: raft.Voter, RaftAddr: "a:1"})
	h := &recovery.TailHeader{ClusterID: strings.Repeat(fmt.Sprintf("%x", 10+f.failovers), 32), Reserved: "own/", Members: raft.AppendMembership(nil, members),
		FromRoot: tree.Root().String(), Frontier: tree.Marshal()}
	add := func(key string, value []byte, put bool, time int64, stored ...*client.Entry) {
		e := recovery.TailEntry{Value: value, Record: tlog.Record{Op: tlog.OpDelete, Seq: tree.Size(), Time: time, Key: []byte(key),
			ValueSize: uint64(len(value)), ValueHash: sha256.Sum256(value)}}
		if put {
			e.Op, e.ContentType = tlog.OpPut, contentTypeOf(value)
		}
		if key == filterKey {
			e.Principal = system.FilterPrincipal
		}
		for _, s := range stored {
			e.ContentType, e.Principal = s.ContentType, s.Principal
		}
		f.must(recovery.WriteTailEntry(&entries, &e))
		tree.Append(e.LeafHash())
	}
	for e, err := range f.user.Entries(f.Context(), client.EntriesOptions{Stored: true}) {
		f.must(err)
		add(e.Key, e.Value, e.Op == client.OpPut, e.Time.UnixMicro(), e)
	}
	for _, e := range f.lostEntries {
		add(e.Key, e.Value, e.Op == client.OpPut, e.Time.UnixMicro(), e)
	}
	var keyed []*manifest.KeyedWrite
	h.Reads = new(recovery.TailReads)
	for i, word := range strings.Fields(lost) {
		word, read, hasRead := strings.Cut(word, "?")
		if start, end, isRange := strings.Cut(read, "-"); read != "" {
			h.Reads.Transactions = append(h.Reads.Transactions, recovery.Transaction{Time: int64(i + 1), Key: []byte(opsOf(word)[0].Key),
				Spans: []recovery.Span{{Start: []byte(start), End: []byte(end), IsRange: isRange}}})
		} else if hasRead {
			h.Reads.From = tree.Size() + 1
		}
		ops, key, _ := strings.Cut(word, "#")
		if key != "" {
			keyed = append(keyed, &manifest.KeyedWrite{Key: key, Request: requestHash(f.T, word), FirstSeq: tree.Size(),
				Count: uint64(len(opsOf(ops)))})
		}
		for _, op := range opsOf(ops) {
			add(op.Key, op.Value, op.Op == client.OpPut, int64(i+1))
		}
	}
	if !strings.Contains(f.Name(), "forgotten") {
		h.Keyed = recovery.NewKeyedSection(keyed, 0)
	}
	h.Size, h.Root = tree.Size(), tree.Root().String()
	f.must(recovery.WriteTailHeader(&file, h))
	return recovery.FoundTail{TailHeader: h, Source: func(context.Context, uint64) (io.ReadCloser, error) {
		return io.NopCloser(io.MultiReader(&file, &entries)), nil
	}}
}

// filterKey stands for a filter record among the lost writes.
const filterKey = "scribe-filter/0"

func opsOf(word string) (ops []client.BatchOp) {
	for op := range strings.SplitSeq(word, ",") {
		if key, value, put := strings.Cut(op, "="); put {
			ops = append(ops, client.BatchOp{Op: client.OpPut, Key: key, Value: valueOf(value), ContentType: contentTypeOf([]byte(value))})
		} else {
			ops = append(ops, client.BatchOp{Op: client.OpDelete, Key: key})
		}
	}
	return ops
}

// requestHash returns the hash that a server computes for the request of a word.
func requestHash(t *testing.T, word string) merkle.Hash {
	f := newFork(t, word, "", "")
	writes, _ := f.node.Ledger().Idempotency().Since(0)
	return writes[0].Request
}

// write sends the words, and returns the first seq in the last receipt.
func (f *fork) write(words string) (seq uint64) {
	for word := range strings.FieldsSeq(words) {
		word, key, _ := strings.Cut(word, "#")
		switch ops := opsOf(word); {
		case len(ops) > 1:
			receipt, err := f.user.Batch(f.Context(), ops, key)
			f.must(err)
			seq = receipt.FirstSeq
		case ops[0].Op == client.OpPut:
			receipt, err := f.user.Put(f.Context(), ops[0].Key, ops[0].Value, client.PutOptions{ContentType: ops[0].ContentType, IdempotencyKey: key})
			f.must(err)
			seq = receipt.Seq
		default:
			_, err := f.user.Delete(f.Context(), ops[0].Key, client.DeleteOptions{IdempotencyKey: key})
			f.must(err)
		}
	}
	return seq
}

func (f *fork) append(choice Choice) error {
	_, err := f.tail.Append(f.Context(), choice, func(*Row) error { return nil })
	return err
}

// want checks all versions after the common prefix and the number of companions.
func (f *fork) want(history string, companions int) {
	f.Helper()
	var words []string
	for e, err := range f.user.Entries(f.Context(), client.EntriesOptions{From: f.tail.Common}) {
		f.must(err)
		switch short := strings.TrimRight(string(e.Value), "\x00"); {
		case strings.HasPrefix(e.Key, f.tail.names.companionPrefix()):
			companions--
		case strings.HasPrefix(e.Key, Prefix):
		case e.Op == client.OpDelete:
			words = append(words, e.Key)
		case e.ContentType == contentTypeOf(e.Value) && bytes.Equal(e.Value, valueOf(short)):
			words = append(words, e.Key+"="+short)
		}
	}
	if got := strings.Join(words, " "); got != history || companions != 0 {
		f.Fatalf("the ledger has %q, want %q; %d companions are missing", got, history, companions)
	}
}

const (
	common = "old=0 both=0 gone=0"
	lost   = "a=1 both=1 a=2 old gone \xff= q=1 q q=2 own/keys/bob own/members/4=x big=L1 big=L2 big=3 both=2"
	since  = "both=new gone"

	unchanged = " a=1 a=2 old \xff= q=1 q q=2 big=L1 big=L2 big=3"
)

// TestInterruptedAtEachWrite checks that each choice leads to the same history whichever write
// fails first.
func TestInterruptedAtEachWrite(t *testing.T) {
	for choice, want := range map[Choice]struct {
		history    string
		companions int
	}{None: {"", 0}, Unchanged: {unchanged, 10}, All: {" a=1 both=1 a=2 old \xff= q=1 q q=2 big=L1 big=L2 big=3 both=2", 13}} {
		for cut, more := 0, true; more; cut++ {
			more = false
			t.Run(fmt.Sprint(choice, cut), func(t *testing.T) {
				f, writes := newFork(t, common, lost, since), 0
				f.before = func() error {
					if writes++; writes > cut {
						more = true
						return errors.New("cut")
					}
					return nil
				}
				if err := f.append(choice); (err != nil) != more {
					t.Fatal(err)
				}
				f.before = nil
				f.must(f.append(choice))
				f.want(since+want.history, want.companions)
				if d, err := f.tail.Decided(t.Context()); d == nil || d.Choice != choice || !d.Done || d.Counts[KeyChange] != 1 {
					t.Errorf("recorded: %+v, %v", d, err)
				}
			})
		}
	}
}

func TestAWiderChoiceAddsTheRest(t *testing.T) {
	f := newFork(t, common, lost, since)
	for _, choice := range []Choice{None, Unchanged, All, Unchanged} {
		f.must(f.append(choice))
	}
	f.write("gone=again") // its delete has already been handled
	f.must(f.append(All))
	f.want(since+unchanged+" both=1 both=2 gone=again", 13)
}

// beforeWrite runs do before the nth write by the tail.
func (f *fork) beforeWrite(nth int, do func()) {
	f.before = func() error {
		if nth--; nth == 0 {
			do()
		}
		return nil
	}
}

func TestUnchangedPreservesConcurrentWrites(t *testing.T) {
	for _, c := range []struct{ lost, racing string }{
		{"old=1", "old=new"}, {"old=1", "old"}, {"old", "old=new"}, {"k=1", "k=new"}, {"k=1", "k=new k"}, {"k=L", "k=new k"},
	} {
		f := newFork(t, common, c.lost+" other=1", "")
		f.beforeWrite(2, func() { f.write(c.racing) })
		f.must(f.append(Unchanged))
		f.want(c.racing+" other=1", 1)
	}
}

func TestConcurrentRuns(t *testing.T) {
	for _, lost := range []string{"k=1", "k=L"} {
		f := newFork(t, "", lost, "")
		f.beforeWrite(2, func() { f.must(f.append(All)) })
		f.must(f.append(All))
		f.want(lost, 1)
	}
}

func TestVersionsOfAKeyInSeveralWindows(t *testing.T) {
	var words []string
	for i := range windowEntries + 9 {
		words = append(words, fmt.Sprintf("k%d=%d", i%3, i))
	}
	f := newFork(t, common, strings.Join(words, " "), "")
	f.must(f.append(Unchanged))
	f.want(strings.Join(words, " "), len(words))
}

func TestLargeValuesEndAWindow(t *testing.T) {
	// The last of these puts reaches windowBytes, and so ends the first window.
	large := "big=" + strings.Repeat("x", windowBytes/4)
	first := "k=1 gone=1 " + strings.Repeat(large+" ", 4)
	f := newFork(t, common, first+"k=2 both=1 gone big=small", "both=new")
	var sizes []int
	f.must(f.tail.forEachWindow(func(window []*write) error {
		sizes = append(sizes, len(window))
		return nil
	}))
	if !slices.Equal(sizes, []int{6, 4}) {
		t.Errorf("the windows have %v writes, want 6 and 4", sizes)
	}
	f.must(f.append(Unchanged))
	f.want("both=new "+first+"k=2 gone big=small", 9)
}

func TestFilterRecordsAreSkipped(t *testing.T) {
	f := newFork(t, common, "a=1 "+filterKey+" b=1", "")
	f.must(f.append(All))
	f.want("a=1 b=1", 2)
}
