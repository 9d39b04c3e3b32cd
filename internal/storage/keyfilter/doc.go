// Package keyfilter stores the key filter of a segment in a file, and proves its blocks. Package
// stateproof defines the filter. The file is derived data, which only this node reads:
//
//	page ... · the root of each page · the segment's root · CRC-32C of those roots
//	page: 32 blocks · their nodes of levels 2, 3 and 4 · CRC-32C
//
// The last page is padded with zeros. A node without a right child equals its left child, which
// yields the tree of RFC 6962. Eight pages form a group. Only the nodes from the groups' roots
// upward and a checksum of each page are kept in memory, which is 12 bytes per 1,024 entries. The
// proof of a block costs one read and ten hashes, and a second read if its group is not cached.
package keyfilter
