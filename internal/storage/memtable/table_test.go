package memtable

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// entry is an entry as read from a table.
type entry struct {
	tlog.Record
	Value []byte
	Leaf  merkle.Hash
}

// load returns an entry, or nil for the zero Ref.
func (t *Table) load(r Ref) *entry {
	if r == 0 {
		return nil
	}
	e := new(entry)
	e.Value, e.Leaf = t.Load(r, &e.Record)
	return e
}

// tableModel is a reference table: a list of entries in seq order that is searched linearly.
type tableModel struct {
	first   uint64
	entries []entry
}

// inOrder returns the entries in segment order.
func (m *tableModel) inOrder() []entry {
	out := slices.Clone(m.entries)
	slices.SortStableFunc(out, func(a, b entry) int {
		aOwn, bOwn := a.Op == tlog.OpSegment, b.Op == tlog.OpSegment
		switch {
		case aOwn && bOwn:
			return cmp.Compare(a.Seq, b.Seq)
		case aOwn:
			return -1
		case bOwn:
			return 1
		}
		return cmp.Or(bytes.Compare(a.Key, b.Key), cmp.Compare(b.Seq, a.Seq))
	})
	return out
}

// versions returns a key's versions with seq <= maxSeq, newest first.
func (m *tableModel) versions(key []byte, maxSeq uint64) []entry {
	var out []entry
	for _, e := range slices.Backward(m.entries) {
		if e.Op != tlog.OpSegment && e.Seq <= maxSeq && bytes.Equal(e.Key, key) {
			out = append(out, e)
		}
	}
	return out
}

// scan returns the entries that a Cursor should yield.
func (m *tableModel) scan(o Bounds) []entry {
	var out []entry
	for _, e := range m.inOrder() {
		if e.Op == tlog.OpSegment || e.Seq > o.AsOf || bytes.Compare(e.Key, o.Start) < 0 ||
			o.End != nil && bytes.Compare(e.Key, o.End) >= 0 ||
			len(out) > 0 && bytes.Equal(out[len(out)-1].Key, e.Key) {
			continue
		}
		out = append(out, e)
	}
	if o.Reverse {
		slices.Reverse(out)
	}
	return out
}

func diff(got *entry, want entry) error {
	if reflect.DeepEqual(got, &want) {
		return nil
	}
	return fmt.Errorf("got %+v with %d bytes, want %+v with %d", got.Record, len(got.Value), want.Record, len(want.Value))
}

// drawKey draws keys that differ early, late, after 16 bytes, only in length, or only in trailing
// zeros.
func drawKey(t *rapid.T) []byte {
	prefix := rapid.SampledFrom([]string{"", "a", "a\x00", "0123456789abcdef", "0123456789abcde", "0123456789abcdef-long"}).
		Draw(t, "prefix")
	tail := rapid.SliceOfN(rapid.SampledFrom([]byte{0, 1, 'x', 255}), 0, 3).Draw(t, "tail")
	if key := append([]byte(prefix), tail...); len(key) > 0 {
		return key
	}
	return []byte{0}
}

// TestModel checks every kind of read, as of any seq, against the model, including cursors that
// stay open across writes.
func TestModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		first := rapid.SampledFrom([]uint64{0, 1, 1 << 40}).Draw(t, "first")
		m, model := New(first, Options{Keys: rapid.IntRange(0, 10).Draw(t, "keys"),
			LinkRun: rapid.SampledFrom([]int{0, 1, 20}).Draw(t, "link run")}), &tableModel{first: first}
		var resting []*restingScan
		t.Repeat(map[string]func(*rapid.T){
			"add":  func(t *rapid.T) { addToBoth(t, m, model) },
			"bulk": func(t *rapid.T) { bulkToBoth(t, m, model) },
			"point": func(t *rapid.T) {
				key := drawKey(t)
				maxSeq := first + rapid.Uint64Range(0, uint64(len(model.entries))+1).Draw(t, "max seq") - 1
				checkVersions(t, m, model, key, maxSeq)
			},
			"scan": func(t *rapid.T) {
				s := newRestingScan(t, m, model)
				if rapid.Bool().Draw(t, "rest") {
					s.step(t, rapid.IntRange(0, 3).Draw(t, "steps"))
					resting = append(resting, s)
					return
				}
				s.step(t, len(model.entries)+1)
			},
			"seek": func(t *rapid.T) {
				s := newRestingScan(t, m, model)
				for range rapid.IntRange(1, 3).Draw(t, "seeks") {
					s.seek(t, drawKey(t))
					s.step(t, rapid.IntRange(0, 3).Draw(t, "steps"))
				}
			},
			"": func(t *rapid.T) {
				for len(resting) > 3 {
					resting[0].step(t, len(model.entries)+1)
					resting = resting[1:]
				}
			},
		})
		for _, s := range resting {
			s.step(t, len(model.entries)+1)
		}
		checkWhole(t, m, model)
	})
}

func addToBoth(t *rapid.T, m *Table, model *tableModel) {
	seq := model.first + uint64(len(model.entries))
	e := entry{Record: tlog.Record{Op: rapid.SampledFrom([]tlog.Op{tlog.OpPut, tlog.OpPut, tlog.OpDelete, tlog.OpSegment}).
		Draw(t, "op"), Seq: seq, Time: int64(seq / 3), Key: drawKey(t)}, Value: []byte{}}
	if e.Op == tlog.OpPut {
		e.ContentType = rapid.SampledFrom([]string{"", "a/b", "c/d"}).Draw(t, "content type")
		e.Principal = rapid.SampledFrom([]string{"", "p"}).Draw(t, "principal")
		e.Value = bytes.Repeat([]byte{byte(seq)}, rapid.SampledFrom([]int{0, 1, 10, 100, 100, 5000, AliasBytes, AliasBytes + 1}).Draw(t, "value"))
		e.ValueSize = uint64(len(e.Value))
	}
	addOne(m, model, e, rapid.Bool().Draw(t, "retain"))
	publish(m)
}

func publish(m *Table) {
	m.FinishHashes()
	m.Publish()
}

func addOne(m *Table, model *tableModel, e entry, retain bool) {
	given := e
	given.Key, given.Value = bytes.Clone(e.Key), e.Value
	if !retain {
		given.Value = bytes.Clone(e.Value)
	}
	m.Add(&given.Record, given.Value, retain)
	clear(given.Key) // the table must have copied it
	if !retain {
		clear(given.Value)
	}
	e.ValueHash = sha256.Sum256(e.Value)
	e.Leaf = e.LeafHash()
	model.entries = append(model.entries, e)
}

// bulkToBoth adds many keys, or many versions of one, in one batch.
func bulkToBoth(t *rapid.T, m *Table, model *tableModel) {
	one, stride := rapid.Bool().Draw(t, "one key"), rapid.SampledFrom([]int{1, 7, 255}).Draw(t, "stride")
	for i := range rapid.IntRange(1, 300).Draw(t, "count") {
		seq := model.first + uint64(len(model.entries))
		e := entry{Record: tlog.Record{Op: tlog.OpPut, Seq: seq, Time: int64(seq / 3), Key: []byte("a")}, Value: []byte{}}
		if !one {
			e.Key = fmt.Appendf(nil, "a%03d", i*stride%1000)
		}
		addOne(m, model, e, false)
	}
	publish(m)
}

func checkVersions(t *rapid.T, m *Table, model *tableModel, key []byte, maxSeq uint64) {
	want := model.versions(key, maxSeq)
	if maxSeq+1 == 0 { // there is nothing below seq 0
		return
	}
	ref := m.Find(key, maxSeq)
	for i := range want {
		if ref == 0 {
			t.Fatalf("%q as of %d has %d versions, want %d", key, maxSeq, i, len(want))
		}
		if err := diff(m.load(ref), want[i]); err != nil {
			t.Fatalf("version %d of %q as of %d: %v", i, key, maxSeq, err)
		}
		ref = m.Older(ref)
	}
	if ref != 0 {
		t.Fatalf("%q as of %d has more than %d versions", key, maxSeq, len(want))
	}
}

// checkWhole compares all reads by seq, and the segment order, with the model.
func checkWhole(t *rapid.T, m *Table, model *tableModel) {
	leaves := make([]merkle.Hash, len(model.entries)+1)
	if n := m.Leaves(model.first, leaves); n != len(model.entries) {
		t.Fatalf("%d leaves, want %d", n, len(model.entries))
	}
	for i, want := range model.entries {
		if err := diff(m.load(m.At(want.Seq)), want); err != nil {
			t.Fatalf("entry %d: %v", want.Seq, err)
		}
		if leaves[i] != want.Leaf {
			t.Fatalf("leaf %d is %v", i, leaves[i])
		}
		until := i + 1
		for until < len(model.entries) && model.entries[until].Time == want.Time {
			until++
		}
		if got := m.CountUntil(want.Time); got != uint64(until) {
			t.Fatalf("%d entries until %d, want %d", got, want.Time, until)
		}
	}
	if m.At(model.first+uint64(len(model.entries))) != 0 || model.first > 0 && m.At(model.first-1) != 0 {
		t.Fatal("an entry outside the table")
	}
	want := model.inOrder()
	for ref := range m.SegmentOrder() {
		if len(want) == 0 {
			t.Fatalf("in segment order: entry %d is too many", m.Seq(ref))
		}
		if err := diff(m.load(ref), want[0]); err != nil {
			t.Fatalf("in segment order: %v", err)
		}
		want = want[1:]
	}
	if len(want) > 0 {
		t.Fatalf("in segment order: %d are missing", len(want))
	}
}

// A restingScan is an open cursor and its expected remaining entries.
type restingScan struct {
	t    *Table
	s    *Cursor
	o    Bounds
	all  []entry
	want []entry
}

func newRestingScan(t *rapid.T, m *Table, model *tableModel) *restingScan {
	o := Bounds{Reverse: rapid.Bool().Draw(t, "reverse")}
	// A reader's bound is below a size that was published before it began.
	if len(model.entries) == 0 {
		t.Skip("nothing is published")
	}
	o.AsOf = model.first + rapid.Uint64Range(0, uint64(len(model.entries))-1).Draw(t, "as of")
	if rapid.Bool().Draw(t, "has start") {
		o.Start = drawKey(t)
	}
	if rapid.Bool().Draw(t, "has end") {
		o.End = drawKey(t)
	}
	all := model.scan(o)
	return &restingScan{t: m, s: m.Cursor(o), o: o, all: all, want: all}
}

func (r *restingScan) seek(t *rapid.T, key []byte) {
	r.want = r.all
	for len(r.want) > 0 && (r.o.Reverse && bytes.Compare(r.want[0].Key, key) >= 0 ||
		!r.o.Reverse && bytes.Compare(r.want[0].Key, key) < 0) {
		r.want = r.want[1:]
	}
	r.landed(t, r.s.Seek(key), fmt.Sprintf("seek %q", key))
}

func (r *restingScan) step(t *rapid.T, steps int) {
	for range steps {
		ended := len(r.want) == 0
		if r.landed(t, r.s.Next(), "next"); ended {
			return
		}
	}
}

func (r *restingScan) landed(t *rapid.T, ok bool, what string) {
	if ok != (len(r.want) > 0) {
		t.Fatalf("%s of %+v: %v, %d are left", what, r.o, ok, len(r.want))
	}
	if !ok {
		return
	}
	if err := diff(r.t.load(r.s.Ref()), r.want[0]); err != nil {
		t.Fatalf("%s of %+v: %v", what, r.o, err)
	}
	r.want = r.want[1:]
}

// TestConcurrentReadsAndWrites runs every kind of read while entries are added. A reader must see
// exactly the entries published before it began.
func TestConcurrentReadsAndWrites(t *testing.T) {
	const keys, total = 97, 20_000
	m := New(0, Options{})
	key := func(i uint64) []byte { return fmt.Appendf(nil, "%s%03d", strings.Repeat("k", int(i%3)*8), i*31%keys) }
	var published atomic.Uint64
	var readers sync.WaitGroup
	for reader := range 4 {
		readers.Go(func() {
			for {
				size := published.Load()
				if size == 0 {
					continue
				}
				if err := readAt(m, reader, size, key); err != nil {
					t.Errorf("at size %d: %v", size, err)
					return
				}
				if size == total {
					return
				}
			}
		})
	}
	for i := range uint64(total) {
		e := entry{Record: tlog.Record{Op: tlog.OpPut, Seq: i, Time: int64(i), Key: key(i), ContentType: fmt.Sprint(i % 300)},
			Value: fmt.Append(nil, i)}
		if i%1000 == 999 { // keep adding new keys too
			e.Key = fmt.Appendf(nil, "new %d", i)
		}
		m.Add(&e.Record, e.Value, false)
		publish(m)
		published.Store(i + 1)
	}
	readers.Wait()
}

// readAt compares what a reader finds at a published size with what it must be.
func readAt(m *Table, reader int, size uint64, key func(uint64) []byte) error {
	last := size - 1
	if last%1000 == 999 {
		last--
	}
	switch reader {
	case 0: // point read
		e := m.load(m.Find(key(last), size-1))
		if e == nil || e.Seq != last || string(e.Value) != fmt.Sprint(last) || e.ContentType != fmt.Sprint(last%300) {
			return fmt.Errorf("get %q gives %+v, want entry %d", key(last), e, last)
		}
	case 1: // by seq
		if e := m.load(m.At(last)); e == nil || e.Seq != last || !bytes.Equal(e.Key, key(last)) {
			return fmt.Errorf("entry %d is %+v", last, e)
		}
	default:
		return scanAt(m, size, reader == 3)
	}
	return nil
}

// scanAt checks that a scan yields each key once, in order, at its newest version within the bound.
func scanAt(m *Table, size uint64, reverse bool) error {
	s := m.Cursor(Bounds{AsOf: size - 1, Reverse: reverse})
	newest := make(map[string]uint64)
	var before []byte
	for s.Next() {
		e := m.load(s.Ref())
		if e.Seq >= size || string(e.Value) != fmt.Sprint(e.Seq) {
			return fmt.Errorf("scan shows entry %d with value %q", e.Seq, e.Value)
		}
		if c := bytes.Compare(before, e.Key); before != nil && (c == 0 || (c < 0) == reverse) {
			return fmt.Errorf("scan yields %q after %q", e.Key, before)
		}
		before = bytes.Clone(e.Key)
		newest[string(e.Key)] = e.Seq
	}
	count := 0
	seen := make(map[string]bool)
	for seq := int64(size) - 1; seq >= 0 && count < 3*97; seq-- {
		e := m.load(m.At(uint64(seq)))
		if seen[string(e.Key)] {
			continue
		}
		seen[string(e.Key)] = true
		count++
		if newest[string(e.Key)] != e.Seq {
			return fmt.Errorf("scan shows version %d of %q, not %d", newest[string(e.Key)], e.Key, e.Seq)
		}
	}
	return nil
}

// TestOldVersionsAreNear checks that any of a key's many versions is reachable from the newest in a
// few links.
func TestOldVersionsAreNear(t *testing.T) {
	const versions = 30_000
	m := New(0, Options{})
	for i := range uint64(versions) {
		m.Add(&tlog.Record{Op: tlog.OpPut, Seq: i, Key: []byte("k")}, nil, false)
	}
	for maxSeq := uint64(0); maxSeq < versions; maxSeq += 37 {
		steps := 0
		for ref := Ref(versions); ref != m.Find([]byte("k"), maxSeq); steps++ {
			if v := m.version(ref); v.jump > Ref(maxSeq)+1 {
				ref = v.jump
			} else {
				ref = v.older
			}
		}
		if steps > 60 { // 30,000 is 2^15
			t.Fatalf("version %d is %d links away", maxSeq, steps)
		}
	}
}
