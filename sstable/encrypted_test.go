package sstable

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tlog"
)

func TestMayHaveEncrypted(t *testing.T) {
	const keys, versions = 600, 5
	var entries []Entry
	for i := range keys * versions {
		e := put(fmt.Sprintf("%04d", i%keys), []byte("value"))
		if key := i % keys; key%3 == 0 && key < keys/2 && i/keys == key%versions { // one version, so partitions split it from others
			e.ContentType = tlog.EncryptedPrefix
		}
		entries = append(entries, e)
	}
	file, _ := newModel(0, entries).build(t, WriterOptions{BlockBytes: 60, PartitionBlocks: 7})
	table, older := open(t, file, Options{}), open(t, withoutSummaries(t, file), Options{})
	for n := range keys {
		key := fmt.Appendf(nil, "%04d", n)
		may, err := table.MayHaveEncrypted(key, HashKey(key))
		if isEncrypted := n%3 == 0 && n < keys/2; err != nil || may != isEncrypted {
			t.Fatalf("key %s: %v, %v", key, may, err)
		}
		if may, err := older.MayHaveEncrypted(key, HashKey(key)); err != nil || !may {
			t.Fatalf("key %s without the section: %v, %v", key, may, err)
		}
	}
	if err := table.Verify(t.Context(), nil); err != nil {
		t.Error(err)
	}

	for _, kind := range []uint32{sectionEncryptedBlocks, sectionEncryptedIndex} {
		at, _ := table.file.SectionAt(kind)
		wrong := bytes.Clone(file)
		wrong[at.Offset+segfile.BlockOverhead] ^= 1
		corrupt, key := open(t, wrong, Options{}), []byte("0000")
		if _, err := corrupt.MayHaveEncrypted(key, HashKey(key)); !isCorrupt(err) || !isCorrupt(corrupt.VerifyMeta(t.Context())) {
			t.Errorf("corrupt section %d: %v", kind, err)
		}
	}
}
