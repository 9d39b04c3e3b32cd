package segfile

import (
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// TestBombs checks that a block that decompresses to far more than its declared size is rejected
// without a large allocation. Its checksum is valid, as it could be in a file from a malicious
// source.
func TestBombs(t *testing.T) {
	zeros := make([]byte, 32<<20)
	z, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))
	if err != nil {
		t.Fatal(err)
	}
	_, withS2 := (&encoder{method: methodS2}).encode(zeros)
	for m, stored := range map[method][]byte{methodS2: withS2, methodZstd: z.EncodeAll(zeros, nil)} {
		for _, rawLen := range []uint32{0, 100, MaxBlockBytes, uint32(len(zeros))} {
			block := make([]byte, blockHeaderLen, blockHeaderLen+len(stored))
			head := blockHeader{method: m, rawLen: rawLen, storedLen: uint32(len(stored))}
			head.encode(block)
			block = append(block, stored...)
			head.checksum = blockSum(0, 0, block)
			head.encode(block)
			r := &Reader{src: NewBytesSource("f", block), openFile: &openFile{blocksEnd: uint64(len(block))}}
			r.slicer = r.src.(Slicer)
			testkit.CheckAllocBound(t, len(block), func() {
				if b, err := r.Block(Handle{0, uint64(len(block))}, nil); !isCorrupt(err) {
					t.Errorf("method %d, %d bytes stored, %d declared: %d bytes, %v", m, len(stored), rawLen, len(b), err)
				}
			})
		}
	}
}
