package memtable

// A batchMark is an entry's place in a batch, in the two bytes that a version has spare. It is
// zero outside a batch. The first entry of a batch holds batchStart plus the batch's length, and
// each other entry holds its distance from the first.
type batchMark uint16

const batchStart batchMark = 1 << 15

// MarkBatch records that the last count added entries are one batch. They must not be published
// yet, and count must be below 32,768.
func (t *Table) MarkBatch(count int) {
	first := t.versions.n - uint32(count)
	t.versions.at(first).batch = batchStart | batchMark(count)
	for i := 1; i < count; i++ {
		t.versions.at(first + uint32(i)).batch = batchMark(i)
	}
}

// Batch returns the first seq and the length of an entry's batch, or zeros if it is not in one.
func (t *Table) Batch(r Ref) (firstSeq, count uint64) {
	mark := t.version(r).batch
	if mark == 0 {
		return 0, 0
	}
	if mark < batchStart {
		r -= Ref(mark)
		mark = t.version(r).batch
	}
	return t.Seq(r), uint64(mark - batchStart)
}
