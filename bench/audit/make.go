package main

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"os"
	"path/filepath"
	"slices"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/test/dataset"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

const (
	origin       = "example.com/bench"
	sealed       = 200_000 // entries per memtable
	merged       = 16      // memtables per compacted segment
	firstTime    = 1_790_000_000_000_000
	segmentsName = "segments"
)

// A row is an entry to be written to a segment. The value of a put is derived from its number.
type row struct {
	key    [dataset.KeyBytes]byte
	record []byte         // the descriptor, for a segment entry
	given  *sstable.Entry // replaces key and number
	seq    uint64
	number uint64
	leaf   merkle.Hash
}

func (r *row) putKey() []byte {
	if r.given != nil {
		return r.given.Key
	}
	return r.key[:]
}

// A maker writes a ledger's segments in order.
type maker struct {
	dir      string
	left     uint64           // remaining puts
	given    []*sstable.Entry // all puts, or nil for those of package dataset
	puts     uint64
	next     uint64 // next seq
	rows     []row  // of the current segment
	frontier tlog.Frontier
	records  []tlog.Descriptor // to be recorded by the next entries
	state    manifest.State
	plan     plan
}

// makeLedger builds a node's data directory.
func makeLedger(dir string, entries uint64) (plan, error) {
	m := &maker{dir: dir, left: entries}
	return m.writeLedger()
}

func (m *maker) writeLedger() (plan, error) {
	m.plan.Dir = m.dir
	if err := os.MkdirAll(filepath.Join(m.dir, segmentsName), 0o755); err != nil {
		return m.plan, err
	}
	for m.left > 0 {
		for range merged {
			if m.left > 0 {
				m.addMemtable()
			}
		}
		if err := m.writeSegment(); err != nil {
			return m.plan, err
		}
	}
	return m.plan, m.finish()
}

// addMemtable generates the entries of one memtable. It also computes the descriptor of the
// resulting segment, which becomes the first entry of the next memtable.
func (m *maker) addMemtable() {
	from := len(m.rows)
	for _, d := range m.records {
		m.add(row{record: d.Append(nil)}, tlog.Record{Op: tlog.OpSegment, Key: []byte(d.ID())}, d.Append(nil))
	}
	var key, value []byte
	for n := 0; m.left > 0 && (n < sealed || m.isWithinTransfer()); n++ {
		if m.given != nil {
			e := m.given[m.puts]
			m.add(row{given: e}, e.Record, e.Value)
		} else {
			key, value = dataset.AppendKey(key[:0], m.puts), dataset.AppendValue(value[:0], m.puts)
			m.add(row{key: [dataset.KeyBytes]byte(key), number: m.puts}, tlog.Record{Op: tlog.OpPut, Key: key}, value)
		}
		m.puts++
		m.left--
	}
	own := slices.Clone(m.rows[from:])
	m.records = []tlog.Descriptor{m.describeSegment(own)}
}

// isWithinTransfer reports whether the next put is an add, which no entry may separate from its record.
func (m *maker) isWithinTransfer() bool {
	return m.given != nil && integer.IsBalance(m.given[m.puts].ContentType)
}

func (m *maker) add(r row, record tlog.Record, value []byte) {
	e := sstable.Entry{Record: record, Value: value}
	e.Seq, e.Time, e.ValueSize = m.next, firstTime+int64(m.next), uint64(len(value))
	e.Sum()
	r.seq, r.leaf = m.next, e.LeafHash()
	m.rows = append(m.rows, r)
	m.next++
}

// describeSegment sorts entries in segment order and returns their descriptor.
func (m *maker) describeSegment(rows []row) tlog.Descriptor {
	d := tlog.Descriptor{FirstSeq: rows[0].seq, LastSeq: rows[len(rows)-1].seq, Entries: uint64(len(rows))}
	slices.SortFunc(rows, func(a, b row) int {
		if a.record != nil || b.record != nil {
			return cmp.Or(cmp.Compare(len(b.record), len(a.record)), cmp.Compare(a.seq, b.seq))
		}
		return cmp.Or(bytes.Compare(a.putKey(), b.putKey()), cmp.Compare(b.seq, a.seq))
	})
	leaves := make([]merkle.Hash, len(rows))
	for i := range rows {
		leaves[i] = rows[i].leaf
	}
	d.Root = merkle.RootOf(leaves)
	m.plan.Nodes += d.Entries
	return d
}

// writeSegment writes the collected rows.
func (m *maker) writeSegment() error {
	var leaves []merkle.Hash
	for i := range m.rows {
		leaves = append(leaves, m.rows[i].leaf)
	}
	nodes := m.frontier.AppendLeaves(leaves)
	m.plan.Nodes += uint64(len(leaves))
	several := len(m.rows) > sealed+merged
	d := m.describeSegment(m.rows)
	if several {
		m.records = append(m.records, d)
	} else {
		m.plan.Nodes -= d.Entries // The memtable's tree has already been counted.
	}
	f, err := os.Create(filepath.Join(m.dir, segmentsName, d.ID()+".seg"))
	if err != nil {
		return err
	}
	defer f.Close()
	w, err := sstable.NewWriter(f, d.FirstSeq, d.LastSeq, sstable.WriterOptions{})
	if err != nil {
		return err
	}
	var value []byte
	for i := range m.rows {
		r := &m.rows[i]
		e := sstable.Entry{Record: tlog.Record{Op: tlog.OpPut, Key: r.key[:]}, Leaf: r.leaf}
		if r.record != nil {
			described, err := tlog.ParseDescriptor(r.record)
			if err != nil {
				return err
			}
			e.Op, e.Key, e.Value = tlog.OpSegment, []byte(described.ID()), r.record
		} else if r.given != nil {
			e.Record, e.Value = r.given.Record, r.given.Value
		} else {
			value = dataset.AppendValue(value[:0], r.number)
			e.Value = value
		}
		e.Seq, e.Time, e.ValueSize, e.ValueHash = r.seq, firstTime+int64(r.seq), uint64(len(e.Value)), merkle.Hash{1}
		if err := w.Add(&e); err != nil {
			return err
		}
	}
	w.SetLedgerNodes(nodes)
	info, err := w.Finish()
	if err != nil {
		return err
	}
	m.state.Segments = append(m.state.Segments, manifest.Segment{FirstSeq: d.FirstSeq, LastSeq: d.LastSeq, Entries: d.Entries, Bytes: info.Bytes,
		Root: d.Root, MinKey: info.MinKey, MaxKey: info.MaxKey, FirstTime: info.FirstTime, LastTime: info.LastTime})
	m.plan.Entries += d.Entries
	m.rows = m.rows[:0]
	return nil
}

// finish signs the ledger and writes the manifest.
func (m *maker) finish() error {
	key, err := sign.NewKey(origin, rand.Reader)
	if err != nil {
		return err
	}
	c := tlog.Checkpoint{Origin: origin, Size: m.next, Root: m.frontier.Root()}
	note, err := sign.Checkpoint(&c, key)
	if err != nil {
		return err
	}
	signing := &sign.State{Cluster: "bench", Origin: origin, Keys: []sign.Public{{Verifier: key.Verifier()}}, Changes: 1,
		Newest: sign.Signed{Checkpoint: c, Note: note}}
	m.state.ClusterID, m.state.TreeSize, m.state.Frontier = "bench", m.next, m.frontier.Marshal()
	m.state.LastTime = firstTime + int64(m.next)
	state, err := m.state.WithSetting("signing", signing.Encode())
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(m.dir, "MANIFEST"), state.Encode(), 0o644)
}
