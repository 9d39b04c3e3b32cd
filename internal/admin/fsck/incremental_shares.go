package fsck

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"hash"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// shareCount is the number of runs in a rotation. It is part of the state file's format.
const shareCount = 90

// A shareSum is the start of the SHA-256 of one share of an object.
type shareSum [16]byte

type shareSums [shareCount]shareSum

// shareRange returns the offsets [from, end) of one share of an object.
func shareRange(size int64, share int) (from, end int64) {
	return size * int64(share) / shareCount, size * int64(share+1) / shareCount
}

// shareOf returns the share of an object that is too small to be divided.
func shareOf(name string) int {
	sum := sha256.Sum256([]byte(name))
	return int(binary.BigEndian.Uint32(sum[:]) % shareCount)
}

// A shareHasher computes the shareSums of an object from its bytes, in order. A nil one does nothing.
type shareHasher struct {
	size, offset int64
	share        int
	hash         hash.Hash
	sums         shareSums
}

func (h *shareHasher) reset(size int64) {
	if h != nil {
		*h = shareHasher{size: size, hash: sha256.New()}
	}
}

func (h *shareHasher) add(data []byte) {
	for h != nil && len(data) > 0 {
		_, end := shareRange(h.size, h.share)
		n := min(int64(len(data)), end-h.offset)
		h.hash.Write(data[:n])
		h.offset += n
		data = data[n:]
		if h.offset == end {
			h.sums[h.share] = shareSum(h.hash.Sum(nil))
			h.hash.Reset()
			h.share++
		}
	}
}

// hashRange downloads the bytes [from, end) of an object, and returns their sum.
func (b *bucketChecker) hashRange(name string, from, end int64) (shareSum, error) {
	sum := sha256.New()
	buffer := make([]byte, min(chunkBytes, end-from))
	for ; from < end; from += chunkBytes {
		data := buffer[:min(chunkBytes, end-from)]
		err := b.retry.Do(b.ctx, func(ctx context.Context) error { return objstore.ReadAt(ctx, b.store, name, data, from) })
		if err != nil {
			return shareSum{}, err
		}
		sum.Write(data)
		b.advanceProgress(int64(len(data)))
	}
	return shareSum(sum.Sum(nil)), nil
}
