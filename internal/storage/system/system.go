package system

import "github.com/scribe-ledger/scribe/tlog"

// Root is the prefix of all system entries. Every key that sorts after Root also starts with Root,
// so a key range that ends at Root excludes all system entries.
const Root = "\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff"

// The keys of system entries, in order.
const (
	DefinitionPrefix = Root + "\x00"
	// FenceKey is the key of empty entries that precede the rows and statuses of each sorted tree. A
	// proof for a client's keys then shows a fence as its neighbor, which reveals nothing.
	FenceKey     = Root + "\x01"
	RowPrefix    = Root + "\x02"
	StatusPrefix = Root + "\x03"
)

// The principals of system entries. They are not valid names for an access key.
const (
	IndexPrincipal   = ":index" // of definitions, fences and rows
	ErasurePrincipal = ":erasure"
)

// FilterPrincipal is the principal of filter and extract records (see package stateproof). They are the
// ledger's own too, but are deletes of ordinary keys, and not system entries.
const FilterPrincipal = ":filter"

// IsKey reports whether key has the prefix Root.
func IsKey(key []byte) bool { return len(key) >= len(Root) && string(key[:len(Root)]) == Root }

// IsPrincipal reports whether name is the principal of system entries.
func IsPrincipal(name string) bool { return name == IndexPrincipal || name == ErasurePrincipal }

// IsRecord reports whether r is a system entry.
func IsRecord(r *tlog.Record) bool { return IsPrincipal(r.Principal) && IsKey(r.Key) }
