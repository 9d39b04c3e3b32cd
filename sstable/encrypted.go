package sstable

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/segfile"
)

// The section of the encrypted keys lets a put skip the lookup of its key's subject, which could need
// the object store. It has a filter of the keys with an encrypted version for each partition that
// has any:
//
//	partition u32 · length u32 · filter
const (
	sectionEncrypted = 10
	// maxEncryptedBytes is enough for about 14 million keys. A segment with more has no such section.
	maxEncryptedBytes = 16 << 20
)

func isEncrypted(e *Entry) bool { return erasure.IsEnvelope(e.ContentType) }

// An encryptedBuilder accumulates the section.
type encryptedBuilder struct {
	filter     filterBuilder
	partitions uint32
	section    []byte
	isOmitted  bool
}

func (b *encryptedBuilder) add(e *Entry) {
	if !isEncrypted(e) {
		return
	}
	if hash, n := HashKey(e.Key), b.filter.count(); n == 0 || b.filter.hashes[n-1] != hash {
		b.filter.hashes = append(b.filter.hashes, hash)
	}
}

func (b *encryptedBuilder) closePartition() {
	if b.filter.count() > 0 {
		filter := b.filter.finish()
		b.section = binary.LittleEndian.AppendUint32(b.section, b.partitions)
		b.section = append(binary.LittleEndian.AppendUint32(b.section, uint32(len(filter))), filter...)
	}
	if b.isOmitted = b.isOmitted || len(b.section) > maxEncryptedBytes; b.isOmitted {
		b.section = nil
	}
	b.partitions++
}

func (b *encryptedBuilder) write(out *segfile.Writer) error {
	if b.isOmitted {
		return nil
	}
	return out.AddSection(sectionEncrypted, b.section)
}

// encryptedFilters has the filters by partition. It is nil if the segment has no such section.
type encryptedFilters map[int]keyFilter

func (f encryptedFilters) mayContain(partition int, hash uint64) bool {
	filter, hasAny := f[partition]
	return f == nil || hasAny && filter.mayContain(hash)
}

// getEncryptedFilters reads the section on first use.
func (t *Table) getEncryptedFilters() (encryptedFilters, error) {
	if f := t.encrypted.Load(); f != nil {
		return *f, nil
	}
	at, ok := t.file.SectionAt(sectionEncrypted)
	if !ok {
		return nil, nil
	}
	b, err := t.file.Section(sectionEncrypted)
	if err != nil {
		return nil, err
	}
	filters := encryptedFilters{}
	for len(b) > 0 {
		if len(b) < 8 || uint64(binary.LittleEndian.Uint32(b[4:])) > uint64(len(b)-8) {
			return nil, t.corruptError(at.Offset, errors.New("filter of the encrypted keys is truncated"))
		}
		partition, end := int(binary.LittleEndian.Uint32(b)), 8+int(binary.LittleEndian.Uint32(b[4:]))
		if filters[partition], err = parseFilter(b[8:end]); err != nil {
			return nil, t.corruptError(at.Offset, err)
		}
		b = b[end:]
	}
	t.encrypted.Store(&filters)
	return filters, nil
}

// MayHaveEncrypted reports whether the segment may have an encrypted version of key, whose HashKey
// is hash. It reads only the meta tail, and has no false negatives.
func (t *Table) MayHaveEncrypted(key []byte, hash uint64) (bool, error) {
	filters, err := t.getEncryptedFilters()
	if err != nil || t.props.keys == 0 || filters != nil && len(filters) == 0 {
		return false, err
	}
	for n, last := t.top.search(key, math.MaxUint64), t.top.search(key, 0); n <= last; n++ {
		if !filters.mayContain(n, hash) {
			continue
		}
		if p, err := t.getPartition(n, true); err != nil || p.filter.mayContain(hash) {
			return err == nil, err
		}
	}
	return false, nil
}
