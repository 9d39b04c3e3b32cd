package vfs

// startSyncBytes is the number of bytes written before writeback is started. Otherwise the log's
// syncs would have to wait for the data that accumulates in the page cache.
const startSyncBytes = 1 << 20

// An Appender writes a file sequentially from its beginning.
type Appender struct {
	File    File
	off     int64
	started int64 // writeback has been started for all bytes below this offset
}

func (a *Appender) Write(p []byte) (int, error) {
	n, err := a.File.WriteAt(p, a.off)
	a.off += int64(n)
	if err == nil && a.off-a.started >= startSyncBytes {
		err = a.File.StartSync(a.started, a.off-a.started)
		a.started = a.off
	}
	return n, err
}
