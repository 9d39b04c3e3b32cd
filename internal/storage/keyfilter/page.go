package keyfilter

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/merkle"
)

const (
	pageLevel   = 5 // level of a page's root
	storedLevel = 2 // lowest level whose nodes a page stores
	pageBlocks  = 1 << pageLevel
	pageNodes   = 2<<(pageLevel-storedLevel) - 2
	nodesOffset = pageBlocks * stateproof.BlockBytes
	pageBytes   = nodesOffset + pageNodes*merkle.HashSize + crc32.Size
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// setChecksum stores the checksum of the rest of b in its last bytes.
func setChecksum(b []byte) {
	end := len(b) - crc32.Size
	binary.BigEndian.PutUint32(b[end:], crc32.Checksum(b[:end], castagnoli))
}

func hasValidChecksum(b []byte) bool {
	end := len(b) - crc32.Size
	return binary.BigEndian.Uint32(b[end:]) == crc32.Checksum(b[:end], castagnoli)
}

func pageCount(blocks uint64) uint64 { return (blocks + pageBlocks - 1) / pageBlocks }

// A page is a subtree of the filter. Its methods take positions within the page.
type page struct {
	data   [pageBytes]byte
	blocks uint64 // excluding the padding
}

func (p *page) checksum() uint32 { return binary.BigEndian.Uint32(p.data[pageBytes-crc32.Size:]) }

func (p *page) block(i uint64) *stateproof.Block {
	return (*stateproof.Block)(p.data[i*stateproof.BlockBytes:])
}

// stored returns the place of a node. The highest level comes first.
func (p *page) stored(level uint, i uint64) *merkle.Hash {
	return (*merkle.Hash)(p.data[nodesOffset+(1<<(pageLevel-level)-2+i)*merkle.HashSize:])
}

func (p *page) hasNode(level uint, i uint64) bool { return i<<level < p.blocks }

// node returns a node below the page's root.
func (p *page) node(level uint, i uint64) merkle.Hash {
	if level >= storedLevel {
		return *p.stored(level, i)
	}
	return p.computeNode(level, i)
}

// computeNode hashes a block, or the children of a node.
func (p *page) computeNode(level uint, i uint64) merkle.Hash {
	if level == 0 {
		return merkle.LeafHash(p.block(i)[:])
	}
	left := p.node(level-1, 2*i)
	if !p.hasNode(level-1, 2*i+1) {
		return left
	}
	return merkle.NodeHash(left, p.node(level-1, 2*i+1))
}

// finish stores the nodes and the checksum of the blocks, and returns the page's root.
func (p *page) finish() merkle.Hash {
	for level := uint(storedLevel); level < pageLevel; level++ {
		for i := uint64(0); p.hasNode(level, i); i++ {
			*p.stored(level, i) = p.computeNode(level, i)
		}
	}
	setChecksum(p.data[:])
	return p.computeNode(pageLevel, 0)
}
