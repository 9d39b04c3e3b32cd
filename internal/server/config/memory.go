package config

import (
	"cmp"
	"fmt"
)

const (
	// fullMemory is the memory that the defaults assume. minMemory is the minimum for sustained
	// writes.
	fullMemory = 2 << 30
	minMemory  = 256 << 20
	// baseMemory is a node's fixed overhead: the binary, stacks, buffers and idempotency keys.
	baseMemory = 64 << 20
	// memoryPerConnection determines the default connection limit. It is far more than the tens of
	// KiB that a connection needs for its stack and buffers, which leaves most memory for other
	// uses.
	memoryPerConnection = 256 << 10
)

// Memory is the amount of memory available to the process.
type Memory struct {
	Bytes  int64  // 0 if unknown
	Origin string // the file or setting that the limit came from
}

func (m Memory) String() string { return fmt.Sprintf("%dMiB of memory (%s)", m.Bytes>>20, m.Origin) }

// Small reports whether there is less memory than the defaults assume.
func (m Memory) Small() bool { return m.Bytes > 0 && m.Bytes < fullMemory }

// Scale reduces a default size proportionally if the memory limit is small. A reduced size is
// rounded down to whole MiB and is at least 1 MiB.
func (m Memory) Scale(size int64) int64 {
	if !m.Small() {
		return size
	}
	return max(size*m.Bytes/fullMemory>>20, 1) << 20
}

// SegmentIndexBytes returns the memory that all segments share for their indexes and filters. Unlike
// the sizes that Scale reduces, it also grows with the memory, because the need grows with the ledger.
func (m Memory) SegmentIndexBytes() int64 { return cmp.Or(m.Bytes, fullMemory) / 8 }

// MaxMemtableBytes returns the memory that the memtables may take while they cannot be flushed.
// That is three eighths of the memory, which leaves the rest for the caches, the queues and the
// collector. A large sealBytes raises it up to five eighths, so that it does not delay writes while
// flushes work.
func (m Memory) MaxMemtableBytes(sealBytes int64) int64 {
	eighth := cmp.Or(m.Bytes, fullMemory) / 8
	return min(max(3*eighth, 6*min(sealBytes, eighth)), 5*eighth)
}

// fitMemory determines the available memory and scales down the sizes that were not set explicitly.
func (l *loader) fitMemory() {
	c, limits := l.c, &l.c.Limits
	if limits.MemoryBytes > 0 {
		c.Memory = Memory{limits.MemoryBytes, "limits.memory_bytes"}
	} else if l.readFile != nil {
		found := FindMemoryLimit(l.readFile)
		c.Memory = Memory{found.Bytes, found.File}
	}
	lower := func(key string, size *int64, to int64) {
		if _, set := l.source[key]; !set && to < *size {
			*size = to
			l.scaled = append(l.scaled, key)
		}
	}
	scale := c.Memory.Scale
	lower("storage.seal_bytes", &c.Storage.SealBytes, scale(Default().Storage.SealBytes))
	lower("storage.block_cache_bytes", &c.Storage.BlockCacheBytes, scale(Default().Storage.BlockCacheBytes))
	// A write is in memory several times: as a body, as a command, and in a memtable.
	largest := scale(fullMemory / 16)
	lower("limits.max_value_bytes", &limits.MaxValueBytes, largest)
	lower("limits.max_batch_bytes", &limits.MaxBatchBytes, largest)
	lower("limits.max_inflight_bytes", &limits.MaxInflightBytes,
		max(scale(Default().Limits.MaxInflightBytes), limits.MaxValueBytes, limits.MaxBatchBytes))
	if connections := int64(limits.MaxConnections); c.Memory.Small() {
		lower("limits.max_connections", &connections, max(c.Memory.Bytes/memoryPerConnection, 1))
		limits.MaxConnections = int(connections)
	}
}

// MemoryWarning explains why the node may run out of memory under load. It returns "" if the
// settings fit.
func (c *Config) MemoryWarning() string {
	need := baseMemory + 5*float64(c.Storage.SealBytes) + float64(c.Storage.BlockCacheBytes) + 2*float64(c.Limits.MaxInflightBytes)
	switch {
	case c.Memory.Bytes == 0:
	case c.Memory.Bytes < minMemory:
		return fmt.Sprintf("the node has %v and may be killed under load; give it %s or more", c.Memory, FormatSize(minMemory))
	case need > float64(c.Memory.Bytes):
		return fmt.Sprintf("the settings may use %.0fMiB under load, but the node has %v; lower storage.seal_bytes, "+
			"storage.block_cache_bytes or limits.max_inflight_bytes, or leave them and the value and "+
			"batch size limits unset", need/(1<<20), c.Memory)
	}
	return ""
}
