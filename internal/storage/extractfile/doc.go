// Package extractfile stores the records of an extract with their Merkle tree, so that a member can
// search and prove them without reading segments. The files are derived data and are never synced.
//
// The package is frozen, and can go with the files frozen_* of package ledger. Evidence files use only
// [Compare].
//
// A file is the tree in post-order, so it is written in one pass, and a subtree is one run of bytes:
//
//	file:    subtree · the length of its node, u32
//	subtree: node of up to four records | left subtree · right subtree · inner node
//	inner:   the lengths of the left subtree, its node and the right one's node · both hashes ·
//	         the first seq and key on the right
//
// Every node ends with a CRC-32C. The number of records determines the shape, as in RFC 6962.
package extractfile
