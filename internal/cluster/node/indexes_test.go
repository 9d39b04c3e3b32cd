package node

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// define returns the definition of an index, with fields in the form path[:type].
func define(t testing.TB, name, prefix string, fields ...string) index.Definition {
	t.Helper()
	d := index.Definition{Name: name, Prefix: prefix}
	for _, field := range fields {
		path, kind, _ := strings.Cut(field, ":")
		f, err := index.NewField(path, cmp.Or(index.Type(kind), index.Text))
		if err != nil {
			t.Fatal(err)
		}
		d.Fields = append(d.Fields, f)
	}
	return d
}

// awaitIndex returns the named index once it is ready on n.
func awaitIndex(t *testing.T, n *Node, name string) *index.Index {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(time.Millisecond) {
		if x := n.ledger.Indexes().Find(name); x != nil && x.Ready && x.Completed < n.ledger.NextSeq() {
			return x
		}
	}
	t.Fatalf("index %s does not become ready: %s", name, n.ledger.Indexes().Encode())
	return nil
}

// indexedEntries returns every version that has a row in x, in the order of the rows.
func indexedEntries(t *testing.T, n *Node, x *index.Index) (entries []ledger.Entry) {
	t.Helper()
	span, _ := x.Span(index.Query{})
	it, err := n.ledger.QueryIndex(ledger.IndexQuery{Index: x.Definition, Span: span, Size: n.ledger.NextSeq(), AsOf: ^uint64(0), History: true})
	if err != nil {
		t.Fatal(err)
	}
	defer it.Close()
	for it.Next() {
		entries = append(entries, ledger.Entry{Record: tlog.Record{Seq: it.Entry().Seq, Key: bytes.Clone(it.Entry().Key)}})
	}
	if it.Err() != nil {
		t.Fatal(it.Err())
	}
	return entries
}

// TestWritesWhileIndexesChange writes puts and chains through every member while another member
// adds and drops indexes. No write may fail, be repeated, be reordered or lack its rows.
func TestWritesWhileIndexesChange(t *testing.T) {
	h := &hub{nodes: make(map[uint64]*Node)}
	initial := []Founder{{NodeID: 1, RaftAddr: raftAddr(1)}, {NodeID: 2, RaftAddr: raftAddr(2)}, {NodeID: 3, RaftAddr: raftAddr(3)}}
	for _, f := range initial {
		h.openWith(t, f.NodeID, vfs.NewMem(), initial, func(o *Options) { // no election, however slow the machine is
			o.BackfillEntries, o.Ledger.SealBytes, o.ElectionTicks = 64, 1<<20, 60_000
			if o.NodeID == 1 {
				o.ElectionTicks = 20
			}
		})
		defer h.close(t, f.NodeID)
	}
	h.awaitReady(t)
	var stop atomic.Bool
	var writers sync.WaitGroup
	seqs := make([][]uint64, 6) // the receipts of each writer
	for w := range seqs {
		writers.Go(func() {
			for n := h.node(uint64(w%3 + 1)); !stop.Load() && !t.Failed(); time.Sleep(time.Millisecond) {
				var chain []*ledger.Command
				for i := range 1 + 3*(w/3) {
					chain = append(chain, put(fmt.Sprint("doc/", w), fmt.Sprintf(`{"writer":%d,"number":%d}`, w, len(seqs[w])+i)))
				}
				var results []ledger.Result
				if len(chain) > 1 {
					results = n.WriteAll(t.Context(), chain)
				} else {
					r, err := n.Write(t.Context(), chain[0])
					results = append(results, ledger.Result{Receipt: r, Err: err})
				}
				for _, r := range results {
					if seqs[w] = append(seqs[w], r.Receipt.FirstSeq); r.Err != nil || r.Receipt.Count != 1 {
						t.Errorf("writer %d: %+v", w, r)
					}
				}
			}
		})
	}
	for round := range uint64(12) {
		n := h.node(round%3 + 1)
		err := n.AddIndex(t.Context(), "", define(t, "order", "doc/", "writer", "number:number"))
		if time.Sleep(3 * time.Millisecond); err == nil && round < 11 {
			err = n.DropIndex(t.Context(), "", "order")
		}
		if err != nil {
			t.Error(err)
		}
	}
	stop.Store(true)
	writers.Wait()
	for _, f := range initial {
		n := h.node(f.NodeID)
		if err := n.Barrier(t.Context()); err != nil {
			t.Fatal(err)
		}
		var got []uint64
		for _, e := range indexedEntries(t, n, awaitIndex(t, n, "order")) {
			got = append(got, e.Seq)
		}
		if want := slices.Concat(seqs...); !slices.Equal(got, want) {
			t.Fatalf("node %d has rows for the seqs\n%v, but the receipts are\n%v", f.NodeID, got, want)
		}
	}
	for w := range seqs {
		if !slices.IsSorted(seqs[w]) {
			t.Errorf("the writes of writer %d are out of order: %v", w, seqs[w])
		}
	}
}

// TestIndexChanges checks the errors and the audit trail of a protected ledger, whose own entries
// are documents too.
func TestIndexChanges(t *testing.T) {
	n, ctx := openNode(t, testOptions(vfs.NewMem())), t.Context()
	expect := func(err, want error) {
		t.Helper()
		if !errors.Is(err, want) {
			t.Fatalf("%v, want %v", err, want)
		}
	}
	byAction := define(t, "by-action", "", "action")
	expect(n.AddIndex(ctx, "", byAction), nil)
	expect(n.ChangeKeys(ctx, "", func(keys *access.Table) (access.Change, error) {
		return keys.Add(access.Key{Name: "root", Role: access.Admin, Secrets: []access.Secret{{SHA256: access.Hash{1}}}}, "sys/", time.Now())
	}), nil)
	expect(n.AddIndex(ctx, "", define(t, "other", "", "a")), ledger.ErrAnonymous)
	expect(n.DropIndex(ctx, "", "by-action"), ledger.ErrAnonymous)
	expect(n.AddIndex(ctx, "root", byAction), nil)
	expect(n.AddIndex(ctx, "root", define(t, "by-action", "", "action:number")), index.ErrExists)
	expect(n.DropIndex(ctx, "root", "other"), index.ErrNotFound)
	for i := 1; i < index.MaxIndexes; i++ {
		expect(n.AddIndex(ctx, "root", define(t, fmt.Sprint("n", i), "doc/", "a")), nil)
	}
	expect(n.AddIndex(ctx, "root", define(t, "other", "", "a")), index.ErrTooMany)
	expect(n.DropIndex(ctx, "root", "n1"), nil)

	x := awaitIndex(t, n, "by-action")
	trail := indexedEntries(t, n, x)
	if len(trail) != index.MaxIndexes || string(trail[len(trail)-1].Key) != "sys/indexes/n1" || x.Outcomes[index.MissingField] != 1 {
		t.Errorf("%d entries of the audit trail have rows, with the outcomes %v", len(trail), x.Outcomes)
	}
}

// TestChainWithTooManyRows checks that none of the chain is proposed.
func TestChainWithTooManyRows(t *testing.T) {
	n := openNode(t, testOptions(vfs.NewMem()))
	if err := n.AddIndex(t.Context(), "", define(t, "grid", "", "x", "y")); err != nil {
		t.Fatal(err)
	}
	awaitIndex(t, n, "grid")
	const sixteen = "[1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16]"
	size := n.ledger.NextSeq()
	for i, r := range n.WriteAll(t.Context(), slices.Repeat([]*ledger.Command{put(strings.Repeat("k", 4000), `{"x":`+sixteen+`,"y":`+sixteen+`}`)}, 40)) {
		if !errors.Is(r.Err, command.ErrTooManyRows) || n.ledger.NextSeq() != size {
			t.Fatalf("command %d: %+v, and %d entries were appended", i, r, n.ledger.NextSeq()-size)
		}
	}
}

func TestSupplementsMayExceedTheLimitsOfOrdinaryRows(t *testing.T) {
	n := openNode(t, testOptions(vfs.NewMem()))
	if err := n.AddIndex(t.Context(), "", define(t, "grid", "", "x", "absent")); err != nil {
		t.Fatal(err)
	}
	awaitIndex(t, n, "grid")
	var values []string
	for i := range index.MaxRowsPerDocument {
		values = append(values, fmt.Sprintf(`"%d"`, i))
	}
	batch := put(strings.Repeat("k", 900), `{"x":[`+strings.Join(values, ",")+`]}`)
	batch.Ops = slices.Repeat(batch.Ops, 170)
	if _, err := n.Write(t.Context(), batch); err != nil {
		t.Error(err)
	}
}
