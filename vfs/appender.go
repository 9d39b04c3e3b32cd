package vfs

// A sync of the log has to wait for other files' data that is queued ahead of it, both in the page
// cache and in the device. An Appender limits the amount of its data in both places.
const (
	startSyncBytes = 1 << 20 // written before writeback is started
	syncBytes      = 4 << 20 // written between syncs
)

// An Appender writes a large file sequentially from its beginning, without delaying the syncs of
// other files. The caller must still sync the file at the end.
type Appender struct {
	File    File
	off     int64
	started int64 // writeback has been started for all bytes below this offset
	synced  int64
}

func (a *Appender) Write(p []byte) (int, error) {
	n, err := a.File.WriteAt(p, a.off)
	a.off += int64(n)
	switch {
	case err != nil:
	case a.off-a.synced >= syncBytes:
		err = a.File.Sync()
		a.started, a.synced = a.off, a.off
	case a.off-a.started >= startSyncBytes:
		err = a.File.StartSync(a.started, a.off-a.started)
		a.started = a.off
	}
	return n, err
}
