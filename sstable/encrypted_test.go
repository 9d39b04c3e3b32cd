package sstable

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

func TestMayHaveEncrypted(t *testing.T) {
	const keys, versions = 600, 5
	var entries []Entry
	for i := range keys * versions {
		e := put(fmt.Sprintf("%04d", i%keys), []byte("value"))
		if key := i % keys; key%3 == 0 && key < keys/2 && i/keys == key%versions { // one version, so partitions split it from others
			e.ContentType = erasure.EnvelopePrefix
		}
		entries = append(entries, e)
	}
	file, _ := newModel(0, entries).build(t, WriterOptions{BlockBytes: 60, PartitionBlocks: 7})
	table, older := open(t, file, Options{}), open(t, withoutSummaries(t, file), Options{})
	falsePositives := 0
	for n := range keys {
		key := fmt.Appendf(nil, "%04d", n)
		may, err := table.MayHaveEncrypted(key, HashKey(key))
		if isEncrypted := n%3 == 0 && n < keys/2; err != nil || isEncrypted && !may {
			t.Fatalf("key %s: %v, %v", key, may, err)
		} else if may && !isEncrypted {
			falsePositives++
		}
		if may, err := older.MayHaveEncrypted(key, HashKey(key)); err != nil || !may {
			t.Fatalf("key %s without the section: %v, %v", key, may, err)
		}
	}
	if falsePositives > keys/100 {
		t.Errorf("%d false positives", falsePositives)
	}
	if err := table.Verify(t.Context(), nil); err != nil {
		t.Error(err)
	}

	at, _ := table.file.SectionAt(sectionEncrypted)
	wrong := bytes.Clone(file)
	wrong[at.Offset+at.Length-1] ^= 1
	corrupt := open(t, wrong, Options{})
	if _, err := corrupt.MayHaveEncrypted([]byte("0001"), 0); !isCorrupt(err) || !isCorrupt(corrupt.VerifyMeta(t.Context())) {
		t.Errorf("a corrupt section: %v", err)
	}
}
