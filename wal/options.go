package wal

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/vfs"
)

// AppendMethod selects how batches are written. It does not affect the bytes on disk.
type AppendMethod uint8

const (
	// ByPwrite writes with pwrite and syncs the file's data.
	ByPwrite AppendMethod = iota
	// ByStores writes through the mapping and syncs the mapped range.
	ByStores
)

// String returns the name of the method.
func (m AppendMethod) String() string {
	if m == ByStores {
		return "stores"
	}
	return "pwrite"
}

// Options configures a Log. Zero fields take their defaults.
type Options struct {
	// FS is the file system. It is required. To survive running out of file descriptors, wrap it
	// with vfs.RetrySyncs.
	FS vfs.FS
	// Dir is the log directory. It is required, is created if missing, and must contain nothing
	// else.
	Dir string
	// Owner is the member that the log belongs to. Opening another owner's log fails with an
	// *OwnerError. The zero Owner is not treated specially.
	Owner Owner
	// Adopt allows opening another owner's log if it was never used, as happens when a first start
	// is interrupted before the owner is recorded elsewhere. The log keeps its owner, which
	// Log.Owner returns.
	Adopt bool
	// FileBytes is the size of a log file, from 4 KiB to 8 GiB, rounded up to a multiple of 4 KiB.
	// The default is 32 MiB. A larger batch gets a file sized to fit it.
	FileBytes int64
	// Method selects how batches are written. The default is ByPwrite, which was faster in
	// measurements (see docs/reference/format/wal.md).
	Method AppendMethod
	// SpareFiles is the number of trimmed files to keep for reuse. A negative value keeps none. The
	// default is 4: a sealed 64 MiB memtable accounts for two or three files, so no new files need
	// to be zero-filled in steady state.
	SpareFiles int
	// Logger receives warnings. By default they are discarded.
	Logger *slog.Logger
	// Registerer registers the metrics. By default they are not exported.
	Registerer prometheus.Registerer
}

const (
	defaultFileBytes  = 32 << 20
	maxFileBytes      = 8 << 30 // offsets are stored as uint32 multiples of 8 bytes
	defaultSpareFiles = 4
	blockBytes        = 4096
)

func (o Options) withDefaults() (Options, error) {
	if o.FS == nil || o.Dir == "" {
		return o, errors.New("wal: Options.FS and Options.Dir are required")
	}
	if o.FileBytes == 0 {
		o.FileBytes = defaultFileBytes
	}
	if o.FileBytes < minFileBytes || o.FileBytes > maxFileBytes {
		return o, fmt.Errorf("wal: FileBytes is %d, must be between %d and %d", o.FileBytes, minFileBytes, int64(maxFileBytes))
	}
	o.FileBytes = roundBlock(o.FileBytes)
	if o.Method > ByStores {
		return o, fmt.Errorf("wal: unknown append method %d", o.Method)
	}
	switch {
	case o.SpareFiles == 0:
		o.SpareFiles = defaultSpareFiles
	case o.SpareFiles < 0:
		o.SpareFiles = 0
	}
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	return o, nil
}

func roundBlock(n int64) int64 { return (n + blockBytes - 1) &^ (blockBytes - 1) }
