package vfs

import "fmt"

// An OpKind identifies an FS, File or Mapping method for a Hook.
type OpKind uint8

// The operation kinds. There is one for every call that can fail.
const (
	OpCreate OpKind = iota + 1
	OpOpen
	OpOpenRW
	OpRemove
	OpRename
	OpLink
	OpMkdirAll
	OpList
	OpStat
	OpSyncDir
	OpLock
	OpUnlock
	OpSpace
	OpReadAt
	OpWriteAt
	OpClose
	OpSize
	OpTruncate
	OpPreallocate
	OpSync
	OpDropCache
	OpStartSync
	OpMap
	OpMapSync
	OpUnmap
	opKindEnd
)

// opNames is read only.
var opNames = [opKindEnd]string{
	OpCreate:      "create",
	OpOpen:        "open",
	OpOpenRW:      "open for writing",
	OpRemove:      "remove",
	OpRename:      "rename",
	OpLink:        "link",
	OpMkdirAll:    "mkdir",
	OpList:        "list",
	OpStat:        "stat",
	OpSyncDir:     "sync directory",
	OpLock:        "lock",
	OpUnlock:      "unlock",
	OpSpace:       "space",
	OpReadAt:      "read",
	OpWriteAt:     "write",
	OpClose:       "close",
	OpSize:        "size",
	OpTruncate:    "truncate",
	OpPreallocate: "preallocate",
	OpSync:        "sync",
	OpDropCache:   "drop cache",
	OpStartSync:   "start sync",
	OpMap:         "map",
	OpMapSync:     "sync mapping",
	OpUnmap:       "unmap",
}

func (k OpKind) String() string {
	if k > 0 && k < opKindEnd {
		return opNames[k]
	}
	return fmt.Sprintf("operation %d", uint8(k))
}

// Mutates reports whether the operation can change the stored or durable state. A crash before a
// non-mutating operation is equivalent to a crash before the next mutating one.
func (k OpKind) Mutates() bool {
	switch k {
	case OpCreate, OpRemove, OpRename, OpLink, OpMkdirAll, OpSyncDir, OpLock, OpWriteAt, OpTruncate, OpPreallocate,
		OpSync, OpMapSync:
		return true
	}
	return false
}

// Opens reports whether the operation needs a new file descriptor.
func (k OpKind) Opens() bool {
	switch k {
	case OpCreate, OpOpen, OpOpenRW, OpMkdirAll, OpList, OpSyncDir, OpLock:
		return true
	}
	return false
}

// An Op describes an operation that is about to be performed.
type Op struct {
	N       int64 // number of earlier operations
	Kind    OpKind
	Name    string // name of the file or directory, as opened
	NewName string // target of a rename or link
	Off     int64  // offset of a read, write or mapping sync
	Len     int64  // length of those, or the size passed to Truncate, Preallocate or Map
}

func (o Op) String() string {
	s := fmt.Sprintf("#%d %s %s", o.N, o.Kind, o.Name)
	switch o.Kind {
	case OpRename, OpLink:
		s += " to " + o.NewName
	case OpReadAt, OpWriteAt, OpMapSync:
		s += fmt.Sprintf(" [%d, +%d)", o.Off, o.Len)
	case OpTruncate, OpPreallocate, OpMap:
		s += fmt.Sprintf(" to %d", o.Len)
	}
	return s
}

// A Decision is a hook's verdict on an operation. The zero Decision lets it proceed.
type Decision struct {
	Err   error // returned to the caller; nil lets the operation proceed
	Done  bool  // perform the operation before returning Err
	Short int64 // number of bytes to write before failing, if Done is not set
}

// A Hook decides the outcome of an operation before it is performed. Inject calls it for one
// operation at a time, in Op.N order. It must not use the calling Inject, but may use the
// underlying file system, for example Mem.CrashClone.
type Hook func(Op) Decision
