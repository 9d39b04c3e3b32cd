package vfs

// startSyncBytes is how much of a file is written before the device is told to begin with it. The log's syncs would have to
// wait for what piles up in the page cache.
const startSyncBytes = 1 << 20

// Appender writes a file from its beginning.
type Appender struct {
	File    File
	off     int64
	started int64 // the device was told to write all bytes below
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
