package engine

// settings configures a store.
type settings struct {
	Dir        string
	CacheBytes int64
	// MemtableBytes is the size at which a memtable is flushed.
	MemtableBytes int64
	Zstd          bool
}

// A store is one side of the comparison. Write and Load are safe for concurrent use; the other
// methods are not.
type store interface {
	// Write returns once the entry is durable.
	Write(key, value []byte) error
	// Load writes the entries [first, first+n) as one batch, which need not be durable until Sync.
	Load(first, n int) error
	Sync() error
	// Settle flushes everything and waits until no compaction is pending.
	Settle() error
	// Get reports whether key exists with this value.
	Get(key, value []byte) (bool, error)
	// Scan visits up to limit entries from start (or from the end, if start is empty) and returns
	// their number.
	Scan(start []byte, reverse bool, limit int) (int, error)
	// Count cheaply returns the number of entries after opening, or -1 if it is unknown.
	Count() int
	Close() error
}

func open(side string, s settings) (store, error) {
	switch side {
	case "pebble":
		return openPebble(s)
	case "device":
		return openDevice(s.Dir)
	}
	return openScribe(s)
}
