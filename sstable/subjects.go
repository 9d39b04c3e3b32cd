package sstable

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"slices"
	"sort"
	"strings"

	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tlog"
)

// Two sections map each subject to the seqs of its encrypted values. The records are sorted in runs,
// which bounds a Writer's memory. A segment without encrypted values has neither section.
const (
	sectionSubjectTiles  = 14 // the records
	sectionSubjectFences = 15 // the last record of each tile

	subjectRecordBytes = len(SubjectID{}) + 4
	subjectTileWidth   = 256
	subjectRunTiles    = 1024
	// subjectBatch is the number of a subject's entries that a SeqIter locates and prefetches at a time.
	subjectBatch = 256
)

// A SubjectID identifies the person for whom a value is encrypted.
type SubjectID = [16]byte

// SubjectOf returns the subject in a stored content type, or false if the value is not encrypted.
func SubjectOf(contentType string) (id SubjectID, ok bool) {
	var text [24]byte
	var fields [18]byte
	envelope, ok := strings.CutPrefix(contentType, tlog.EncryptedPrefix)
	if !ok || copy(text[:], envelope) < len(text) {
		return id, false
	}
	_, err := base64.RawURLEncoding.Decode(fields[:], text[:])
	return SubjectID(fields[:]), err == nil
}

// A subjectRecord is a subject and a seq relative to the segment's first. It is stored big-endian,
// so that stored records sort bytewise.
type subjectRecord struct {
	high, low uint64
	seq       uint32
}

func newSubjectRecord(id SubjectID, seq uint64) subjectRecord {
	return subjectRecord{binary.BigEndian.Uint64(id[:]), binary.BigEndian.Uint64(id[8:]), uint32(seq)}
}

func (r subjectRecord) append(dst []byte) []byte {
	be := binary.BigEndian
	return be.AppendUint32(be.AppendUint64(be.AppendUint64(dst, r.high), r.low), r.seq)
}

// A subjectBuilder keeps the tiles in the spill until the meta tail is written.
type subjectBuilder struct {
	run    []subjectRecord
	fences []byte
}

func (b *subjectBuilder) add(e *Entry, firstSeq uint64, to *spill) error {
	if id, ok := SubjectOf(e.ContentType); ok {
		b.run = append(b.run, newSubjectRecord(id, e.Seq-firstSeq))
	}
	if len(b.run) < subjectRunTiles*subjectTileWidth {
		return nil
	}
	return b.closeRun(to)
}

// sortSubjectRecords sorts a run. Subject ids are uniformly distributed, so a radix sort by their first
// bits and the seq's last bits leaves little for the comparison sort, which is several times slower.
func sortSubjectRecords(run []subjectRecord) {
	const bits, groupShift = 11, 64 - 2*11
	from, to := run, make([]subjectRecord, len(run))
	for shift := 0; shift < 4*bits; shift += bits {
		digit := func(r *subjectRecord) uint64 {
			return (r.high>>groupShift<<(2*bits) | uint64(r.seq)%(1<<(2*bits))) >> shift % (1 << bits)
		}
		var starts [1<<bits + 1]uint32
		for i := range from {
			starts[digit(&from[i])+1]++
		}
		for d := range 1 << bits {
			starts[d+1] += starts[d]
		}
		for i := range from {
			d := digit(&from[i])
			to[starts[d]] = from[i]
			starts[d]++
		}
		from, to = to, from
	}
	for n := 0; len(run) > 0; run, n = run[n:], 0 {
		for n < len(run) && run[n].high>>groupShift == run[0].high>>groupShift {
			n++
		}
		slices.SortFunc(run[:n], func(x, y subjectRecord) int {
			return cmp.Or(cmp.Compare(x.high, y.high), cmp.Compare(x.low, y.low), cmp.Compare(x.seq, y.seq))
		})
	}
}

func (b *subjectBuilder) closeRun(to *spill) error {
	sortSubjectRecords(b.run)
	var tile []byte
	for records := range slices.Chunk(b.run, subjectTileWidth) {
		tile = tile[:0]
		for _, r := range records {
			tile = r.append(tile)
		}
		b.fences = records[len(records)-1].append(b.fences)
		if err := to.addPart(partSubjects, tile); err != nil {
			return err
		}
	}
	b.run = b.run[:0]
	return nil
}

func (b *subjectBuilder) writeSections(from *spill, out *segfile.Writer) error {
	if err := b.closeRun(from); err != nil || len(b.fences) == 0 {
		return err
	}
	if err := out.AddBlockSection(sectionSubjectTiles, func() error { return from.writeParts(partSubjects, out) }); err != nil {
		return err
	}
	return out.AddSection(sectionSubjectFences, b.fences)
}

// HasSubjectIndex reports whether FindSubjectSeqs is complete: the segment was written with
// WriterOptions.IndexSubjects, or it is known to have no encrypted value.
func (t *Table) HasSubjectIndex() bool {
	_, isIndexed := t.file.SectionAt(sectionSubjectFences)
	encrypted, isKnown := t.file.SectionAt(sectionEncryptedIndex)
	return isIndexed || (isKnown && encrypted.Length == 0)
}

// subjectTiles returns the layout of the records.
func (t *Table) subjectTiles() tileArray {
	const itemBytes = uint64(subjectRecordBytes)
	const stored = subjectTileWidth*itemBytes + segfile.BlockOverhead
	at, _ := t.file.SectionAt(sectionSubjectTiles)
	return tileArray{at.Offset, itemBytes, subjectTileWidth, at.Length/stored*subjectTileWidth + at.Length%stored/itemBytes}
}

// getSubjectFences returns the fences from memory, the cache or the source. It claims their memory
// on first use.
func (t *Table) getSubjectFences() ([]byte, error) {
	if fences := t.subjectFences.get(0); fences != nil {
		return *fences, nil
	}
	at, ok := t.file.SectionAt(sectionSubjectFences)
	if !ok {
		return nil, nil
	}
	if at.Length != t.subjectTiles().tileCount()*uint64(subjectRecordBytes) {
		return nil, t.corruptError(at.Offset, fmt.Errorf("fences of the subject index have an invalid length of %d bytes", at.Length))
	}
	t.budget.file(&t.subjectFences.claim)
	key := cacheKey{t.number, at.Offset}
	if c, _ := t.cache.get(key); c.tile != nil {
		return c.tile, nil
	}
	fences, err := t.file.Section(sectionSubjectFences)
	if err != nil {
		return nil, err
	}
	if slot := t.subjectFences.slot(0); slot != nil {
		slot.Store(&fences)
	} else {
		t.cache.put(key, cacheValue{tile: fences})
	}
	return fences, nil
}

// searchSubjectRecords returns the number of the sorted records that precede target.
func searchSubjectRecords(records, target []byte) int {
	return sort.Search(len(records)/subjectRecordBytes, func(i int) bool {
		return bytes.Compare(records[i*subjectRecordBytes:][:subjectRecordBytes], target) >= 0
	})
}

// FindSubjectSeqs returns the first limit seqs from seq from on whose values are encrypted for a
// subject, ascending. It reads only the meta tail, usually one tile for each 262,144 encrypted
// values. See HasSubjectIndex.
func (t *Table) FindSubjectSeqs(id SubjectID, from uint64, limit int) (seqs []uint64, _ error) {
	fences, err := t.getSubjectFences()
	if err != nil || fences == nil || from > t.props.LastSeq {
		return nil, err
	}
	target := newSubjectRecord(id, max(from, t.props.FirstSeq)-t.props.FirstSeq).append(make([]byte, 0, subjectRecordBytes))
	tiles := t.subjectTiles()
	for first, count := 0, int(tiles.tileCount()); first < count; first += subjectRunTiles {
		end, earlier := min(first+subjectRunTiles, count), len(seqs)
		n := first + searchSubjectRecords(fences[first*subjectRecordBytes:end*subjectRecordBytes], target)
		for isLast := false; n < end && !isLast && len(seqs)-earlier < limit; n++ {
			tile, err := t.getSectionTile(sectionSubjectTiles, tiles.tileHandle(uint64(n)))
			if err != nil {
				return nil, err
			}
			rest := tile[searchSubjectRecords(tile, target)*subjectRecordBytes:]
			for ; len(rest) >= subjectRecordBytes && SubjectID(rest) == id; rest = rest[subjectRecordBytes:] {
				seqs = append(seqs, t.props.FirstSeq+uint64(binary.BigEndian.Uint32(rest[len(id):])))
			}
			isLast = len(rest) > 0
		}
	}
	slices.Sort(seqs)
	seqs = seqs[:min(len(seqs), limit)]
	t.newTally().Add(len(seqs))
	return seqs, nil
}

// findSubjectPlaces sets it.places to the next entries of SeqOptions.Subjects.
func (it *SeqIter) findSubjectPlaces() error {
	var seqs []uint64
	for _, id := range *it.opts.Subjects {
		found, err := it.t.FindSubjectSeqs(id, it.next, subjectBatch)
		if err != nil {
			return err
		}
		seqs = append(seqs, found...)
	}
	slices.Sort(seqs)
	n, _ := slices.BinarySearch(seqs, it.end)
	it.next = it.end
	if n >= subjectBatch {
		n, it.next = subjectBatch, seqs[subjectBatch-1]+1
	}
	for _, seq := range seqs[:n] {
		ordinal, err := it.seqs.read(it.t, seq)
		if err != nil {
			return err
		}
		it.places = append(it.places, place((seq-it.t.props.FirstSeq)<<32|ordinal))
	}
	return it.prefetchPlaces()
}

// prefetchPlaces fetches the blocks of it.places together, if the table is in the cold tier.
func (it *SeqIter) prefetchPlaces() error {
	if len(it.places) < 2 || it.t.prefetcher == nil {
		return nil
	}
	ordinals := make([]uint64, len(it.places))
	for i, p := range it.places {
		ordinals[i] = uint64(uint32(p))
	}
	slices.Sort(ordinals)
	_, _, err := it.t.prefetchOrdinals(ordinals)
	return err
}

// sumSubjectIndex checks the order of the records and their fences, and returns the sum of hash over
// the records.
func (t *Table) sumSubjectIndex(hash func(subjectRecord) uint64) (sum uint64, _ error) {
	fences, err := t.getSubjectFences()
	if err != nil {
		return 0, err
	}
	var last []byte
	for tiles, n := t.subjectTiles(), 0; n < len(fences)/subjectRecordBytes; n++ {
		h := tiles.tileHandle(uint64(n))
		tile, err := t.getSectionTile(sectionSubjectTiles, h)
		if err != nil {
			return 0, err
		}
		if n%subjectRunTiles == 0 {
			last = nil
		}
		for ; len(tile) >= subjectRecordBytes && bytes.Compare(last, tile[:subjectRecordBytes]) < 0; tile = tile[subjectRecordBytes:] {
			last = tile[:subjectRecordBytes]
			sum += hash(newSubjectRecord(SubjectID(last), uint64(binary.BigEndian.Uint32(last[len(SubjectID{}):]))))
		}
		if len(tile) > 0 || !bytes.Equal(last, fences[n*subjectRecordBytes:][:subjectRecordBytes]) {
			return 0, t.corruptError(h.Offset, fmt.Errorf("tile %d of the subject index is out of order, or does not match its fence", n))
		}
	}
	return sum, nil
}
