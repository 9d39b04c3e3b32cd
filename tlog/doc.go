// Package tlog models the ledger as a transparency log. It defines the canonical record that is
// hashed, segment IDs and descriptors, the ledger tree over the leaf hashes in seq order and its
// frontier, and the text formats of checkpoints and portable proofs.
//
// The package performs no I/O, reads no clock and starts no goroutines. Every value has exactly one
// encoding, and the parsers reject all others. docs/reference/format/record.md specifies the
// encodings.
//
// Invariants:
//   - Entry n is leaf n of the ledger tree. Leaves are only appended, so every earlier tree is a
//     prefix of the latest, and a Tree can serve any size up to its own.
//   - A Tree stores only the nodes at level 8 and above and those of its newest tiles. Older
//     leaf tiles come from a LeafReader, because segments and memtables already store them.
//   - A Tree with a PageStore also drops the levels 8 to 15 of old entries. It uses a page from the
//     store only if that page has the level-16 node that the Tree has kept.
//   - When a Tree is opened from stored nodes, their root is checked against a separately stored
//     frontier.
//
// A Tree has one writer, the ledger's apply loop, and any number of readers. A Frontier is a plain
// value that can be copied by assignment.
//
// Callers must not append an uncommitted leaf, because a Tree cannot shrink, and must not allocate
// based on a parsed ValueSize.
package tlog

import "errors"

// ErrMalformed is wrapped by the error that every parser in this package returns for input that is
// not in canonical form. A caller that knows the file and offset should report it as a
// *vfs.CorruptError.
var ErrMalformed = errors.New("tlog: malformed")
