//go:build large

package large

import (
	"cmp"
	"maps"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

// A write is a put, a delete or an add of the generator.
type write struct {
	kind   *kind
	op     client.Op
	key    string
	number int64 // determines the value
	amount int64 // of an add

	seq      uint64 // from the receipt
	micros   int64  // likewise
	isErased bool
}

func (w *write) time() time.Time { return time.UnixMicro(w.micros) }
func (w *write) isDelete() bool  { return w.op == client.OpDelete }

func (w *write) subject() string {
	if w.kind.subject == nil {
		return ""
	}
	return w.kind.subject(w.number)
}

// request returns the operation that makes the write.
func (w *write) request() client.BatchOp {
	op := client.BatchOp{Op: w.op, Key: w.key}
	switch w.op {
	case client.OpPut:
		op.Value = []byte(w.kind.value(w.number))
		op.Subject = w.subject()
	case client.OpAdd:
		op.Amount = big.NewInt(w.amount)
	}
	return op
}

func requests(writes []*write) (ops []client.BatchOp) {
	for _, w := range writes {
		ops = append(ops, w.request())
	}
	return ops
}

// acknowledge gives the writes of a batch their seqs and their time.
func acknowledge(writes []*write, receipt client.BatchReceipt) {
	for i, w := range writes {
		w.seq = receipt.FirstSeq + uint64(i)
		w.micros = receipt.Time.UnixMicro()
	}
}

// A model is the list of all acknowledged writes, in seq order. It answers every question by a scan,
// so that it shares no technique with the ledger.
type model struct {
	writes versions
}

// record adds acknowledged writes, which must be newer than all recorded ones.
func (m *model) record(writes []*write) {
	added := len(m.writes)
	m.writes = append(m.writes, writes...)
	slices.SortFunc(m.writes[added:], func(a, b *write) int { return cmp.Compare(a.seq, b.seq) })
}

// versions is a list of writes. Its methods return new lists.
type versions []*write

func (v versions) where(isSelected func(*write) bool) (selected versions) {
	for _, w := range v {
		if isSelected(w) {
			selected = append(selected, w)
		}
	}
	return selected
}

func (v versions) under(prefix string) versions {
	return v.where(func(w *write) bool { return strings.HasPrefix(w.key, prefix) })
}

func (v versions) ofKey(key string) versions {
	return v.where(func(w *write) bool { return w.key == key })
}

func (v versions) ofSubject(tenant, name string) versions {
	return v.where(func(w *write) bool { return w.kind.tenant == tenant && w.subject() == name })
}

func (v versions) asOfSeq(seq uint64) versions {
	return v.where(func(w *write) bool { return w.seq <= seq })
}

func (v versions) asOfTime(t time.Time) versions {
	return v.where(func(w *write) bool { return !w.time().After(t) })
}

// newest returns each key's newest version, unless that is a delete. v must be in seq order.
func (v versions) newest() map[string]*write {
	newest := make(map[string]*write)
	for _, w := range v {
		if w.isDelete() {
			delete(newest, w.key)
		} else {
			newest[w.key] = w
		}
	}
	return newest
}

// live returns the result of newest in key order.
func (v versions) live() versions {
	return slices.SortedFunc(maps.Values(v.newest()), func(a, b *write) int { return cmp.Compare(a.key, b.key) })
}

// inIndexOrder sorts documents by an indexed field, and then by key and seq.
func (v versions) inIndexOrder(field func(number int64) string) versions {
	return slices.SortedFunc(slices.Values(v), func(a, b *write) int {
		return cmp.Or(cmp.Compare(field(a.number), field(b.number)), cmp.Compare(a.key, b.key), cmp.Compare(a.seq, b.seq))
	})
}

func (v versions) reversed() versions {
	reversed := slices.Clone(v)
	slices.Reverse(reversed)
	return reversed
}

func (v versions) last() *write { return v[len(v)-1] }

// past returns an old write, as of which a job can read.
func (v versions) past() *write { return v[len(v)/3] }

// pageSize returns a page size that splits the list into at least three pages, if it has three results.
func (v versions) pageSize() uint64 { return uint64(min(max(len(v)/3, 1), 1000)) }
