package fsck

import (
	"bytes"
	"encoding/binary"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

func TestStreamOfMoreChunksThanItKeeps(t *testing.T) {
	data := make([]byte, (chunksKept+2)*chunkBytes+100)
	for at := 0; at < len(data); at += chunkBytes {
		binary.BigEndian.PutUint64(data[at:], uint64(at)+1)
	}
	store, body := objstore.NewMem(objstore.MemOptions{}), objstore.BytesBody(data)
	_, err := store.Put(t.Context(), "segment", body, objstore.PutOptions{})
	testkit.NoError(t, err)
	s := newStream(t.Context(), store, "segment", int64(len(data)), func(int64) {})
	defer s.close()
	readAround := func(chunk int) {
		t.Helper()
		got, at := make([]byte, 20), chunk*chunkBytes-10
		_, err := s.ReadAt(got, int64(at))
		testkit.NoError(t, err)
		if !bytes.Equal(got, data[at:at+20]) || len(s.chunks) > chunksKept {
			t.Fatalf("chunk %d: read %x and holds %d chunks", chunk, got, len(s.chunks))
		}
	}
	readAround(chunksKept + 2) // like the meta tail, too far ahead to be hashed
	for chunk := 1; chunk <= chunksKept+2; chunk++ {
		readAround(chunk)
	}
	readAround(1) // evicted by now
	sum, err := s.finishHash()
	if err != nil || !bytes.Equal(sum[:], body.SHA256[:]) {
		t.Errorf("the hash is %s, %v; want %x", sum, err, body.SHA256)
	}
}

func TestFindingsBeyondTheLimitAreCounted(t *testing.T) {
	c := &checker{report: new(Report)}
	for range maxFindings + 2 {
		c.addFinding(Finding{Severity: Damage})
	}
	if r := c.report; len(r.Findings) != maxFindings || r.Omitted != 2 || r.Damaged != maxFindings+2 {
		t.Errorf("%d findings are listed, %d omitted and %d counted", len(r.Findings), r.Omitted, r.Damaged)
	}
}
