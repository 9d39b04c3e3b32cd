package objstore

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/vfs"
)

const cacheSuffix = ".ranges"

// addRange appends a range to the active file. The caller must hold writing.
func (c *RangeCache) addRange(id cacheID, data []byte) error {
	f, err := c.activeFile(cacheRecordLen + len(data) + cacheTableRecord)
	if f == nil || err != nil {
		return err
	}
	return c.writeRecord(f, id, data)
}

func (c *RangeCache) writeRecord(f *cacheFile, id cacheID, data []byte) error {
	at := uint32(f.end)
	c.scratch = appendCacheRecord(c.scratch[:0], id, at, data)
	if _, err := f.file.WriteAt(c.scratch, f.end); err != nil {
		return fmt.Errorf("write %s: %w", f.name, err)
	}
	f.end += int64(len(c.scratch))
	f.locations = append(f.locations, cacheLocation{id, at})
	c.mu.Lock()
	c.index[id] = &cachedRange{file: f, at: at}
	c.mu.Unlock()
	c.metrics.written.Add(float64(len(data)))
	return nil
}

// activeFile returns the active file if it has space for n more bytes and the table. Otherwise it
// starts a new file. The caller must hold writing.
func (c *RangeCache) activeFile(n int) (*cacheFile, error) {
	c.mu.Lock()
	var last *cacheFile
	if len(c.files) > 0 {
		last = c.files[len(c.files)-1]
	}
	ranges := len(c.index)
	c.mu.Unlock()
	if last != nil && !last.finished && ranges < c.opts.MaxRanges {
		table := int64(len(last.locations))*cacheTableRecord + cacheTrailerLen
		if last.end+table+int64(n) <= c.fileBytes {
			return last, nil
		}
	}
	if err := c.finishFile(); err != nil {
		return nil, err
	}
	return c.startFile()
}

// finishFile writes the table of the active file. It does not sync: if a crash loses data, the file
// is dropped or its ranges fail their checksums. The caller must hold writing.
func (c *RangeCache) finishFile() error {
	c.mu.Lock()
	var f *cacheFile
	if len(c.files) > 0 && !c.files[len(c.files)-1].finished {
		f = c.files[len(c.files)-1]
		f.finished = true
	}
	c.mu.Unlock()
	if f == nil {
		return nil
	}
	c.scratch = appendCacheTable(c.scratch[:0], f.locations, uint32(f.end))
	_, err := f.file.WriteAt(c.scratch, f.end)
	size := f.end + int64(len(c.scratch))
	if err == nil {
		err = f.file.Truncate(size) // release unused preallocated space
	}
	if err != nil {
		return fmt.Errorf("finish %s: %w", f.name, err)
	}
	c.mu.Lock()
	c.bytes += size - f.allocated
	f.allocated = size
	c.mu.Unlock()
	return nil
}

// startFile evicts as needed and creates a file. The file is preallocated so that record writes
// cannot hit a full disk. Recently used ranges from the evicted files are copied into it. The
// caller must hold writing.
func (c *RangeCache) startFile() (*cacheFile, error) {
	moved, err := c.evictFiles()
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	number := c.next
	c.next++
	c.mu.Unlock()
	f := &cacheFile{name: c.fileName(number), allocated: c.fileBytes}
	if f.file, err = c.opts.FS.Create(f.name); err != nil {
		return nil, fmt.Errorf("create %s: %w", f.name, err)
	}
	if err = f.file.Preallocate(c.fileBytes); err != nil {
		err = errors.Join(fmt.Errorf("preallocate %s: %w", f.name, err), f.file.Close())
		if rerr := c.opts.FS.Remove(f.name); rerr != nil {
			err = errors.Join(err, rerr)
		}
		return nil, err
	}
	c.mu.Lock()
	c.files = append(c.files, f)
	c.bytes += f.allocated
	c.mu.Unlock()
	for _, m := range moved {
		if err := c.writeRecord(f, m.id, m.data); err != nil {
			return nil, err
		}
	}
	return f, nil
}

// movedRange is a range that is carried over from an evicted file.
type movedRange struct {
	id   cacheID
	data []byte
}

// evictFiles evicts the oldest files until a new one fits. It returns their recently used ranges,
// up to a quarter of a file. The caller must hold writing.
func (c *RangeCache) evictFiles() ([]movedRange, error) {
	var moved []movedRange
	left, limit := c.fileBytes/4, c.limitBytes()
	for {
		c.mu.Lock()
		over := c.bytes+c.fileBytes > limit || len(c.index) >= c.opts.MaxRanges
		none := len(c.files) == 0
		c.mu.Unlock()
		if !over {
			switch {
			case !c.lacksSpace(c.fileBytes):
				return moved, nil
			case none:
				return nil, fmt.Errorf("%w: %s needs %d bytes beyond the reserve", vfs.ErrReserved, c.opts.Dir, c.fileBytes)
			}
		}
		if none && c.fileBytes > limit {
			return nil, fmt.Errorf("%w: a file of %d bytes exceeds the share of %s in the disk", vfs.ErrReserved, c.fileBytes, c.opts.Dir)
		}
		if none {
			return nil, fmt.Errorf("%w: all space in %s is held by files that are still being read", vfs.ErrReserved, c.opts.Dir)
		}
		moved = c.dropOldest(moved, &left)
	}
}

// lacksSpace reports whether n more bytes would use the disk's reserve. A disk that cannot be
// measured sets no limit.
func (c *RangeCache) lacksSpace(n int64) bool {
	reserve := uint64(max(0, c.opts.ReserveBytes()))
	space, err := c.opts.FS.Space(c.opts.Dir)
	return err == nil && space.Total > 0 && space.Free < reserve+uint64(n)
}

// limitBytes returns the space that the cache may use at present.
func (c *RangeCache) limitBytes() int64 {
	if c.opts.LimitBytes == nil {
		return c.opts.MaxBytes
	}
	return min(c.opts.MaxBytes, c.opts.LimitBytes())
}

// Trim evicts the oldest files while the cache exceeds LimitBytes or uses the disk's reserve. It is
// for a disk that has turned out to be smaller than it seemed. It does nothing while a range is
// being added.
func (c *RangeCache) Trim() {
	if c == nil || !c.writing.TryLock() {
		return
	}
	defer c.writing.Unlock()
	limit := c.limitBytes()
	for {
		c.mu.Lock()
		isOver, hasFiles := c.bytes > limit, len(c.files) > 0 && !c.closed
		c.mu.Unlock()
		if !hasFiles || (!isOver && !c.lacksSpace(0)) {
			return
		}
		c.dropOldest(nil, new(int64))
	}
}

// dropOldest evicts the oldest file and appends its recently used ranges to moved, up to *left
// bytes. The caller must hold writing.
func (c *RangeCache) dropOldest(moved []movedRange, left *int64) []movedRange {
	c.mu.Lock()
	f := c.files[0]
	c.files = c.files[1:]
	f.evicted = true
	f.readers++
	var used []cacheLocation
	for _, p := range f.locations {
		r := c.index[p.id]
		if r == nil || r.file != f {
			continue
		}
		delete(c.index, p.id)
		if cost := int64(cacheRecordLen + p.id.n + cacheTableRecord); r.used && cost <= *left {
			used = append(used, p)
			*left -= cost
			continue
		}
		c.metrics.evictions.Inc()
	}
	c.mu.Unlock()
	for _, p := range used { // mu is not held, so reads can continue
		data := make([]byte, p.id.n)
		if r := (cachedRange{file: f, at: p.at}); r.readVerified(p.id, data) {
			moved = append(moved, movedRange{p.id, data})
		}
	}
	c.mu.Lock()
	c.releaseFile(f)
	c.mu.Unlock()
	return moved
}

// loadFiles opens the intact files and removes the rest.
func (c *RangeCache) loadFiles() error {
	names, err := c.opts.FS.List(c.opts.Dir)
	if err != nil {
		return fmt.Errorf("list range cache: %w", err)
	}
	for i, base := range slices.Backward(names) { // newest first
		number, ours := parseCacheName(base)
		if !ours {
			continue
		}
		c.next = max(c.next, number+1)
		if f := c.openFile(path.Join(c.opts.Dir, base)); f != nil && i >= len(names)-maxCacheListed {
			c.files = append(c.files, f)
			c.bytes += f.allocated
			for _, p := range f.locations {
				if _, newer := c.index[p.id]; !newer {
					c.index[p.id] = &cachedRange{file: f, at: p.at}
				}
			}
			continue
		} else if f != nil {
			_ = f.file.Close() // read-only
		}
		if err := c.opts.FS.Remove(path.Join(c.opts.Dir, base)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("remove unfinished range cache file: %w", err)
		}
	}
	slices.Reverse(c.files)
	return nil
}

// parseCacheName is the inverse of fileName.
func parseCacheName(base string) (number uint64, ours bool) {
	digits, ours := strings.CutSuffix(base, cacheSuffix)
	number, err := strconv.ParseUint(digits, 16, 64)
	return number, ours && err == nil && len(digits) == 16 && number < math.MaxUint64
}

// openFile opens a finished file. It returns nil if the file is unfinished or would exceed the
// cache's limits.
func (c *RangeCache) openFile(name string) *cacheFile {
	file, err := c.opts.FS.Open(name)
	if err != nil {
		return nil
	}
	places, tableAt, size, ok := readCacheTable(file)
	if !ok || c.bytes+size > c.opts.MaxBytes || len(c.index)+len(places) > c.opts.MaxRanges {
		_ = file.Close() // read-only
		return nil
	}
	return &cacheFile{file: file, name: name, locations: places, end: tableAt, allocated: size, finished: true}
}

func readCacheTable(file vfs.File) (places []cacheLocation, tableAt, size int64, ok bool) {
	size, err := file.Size()
	if err != nil || size < cacheTrailerLen || size > maxCacheFile {
		return nil, 0, 0, false
	}
	trailer := make([]byte, cacheTrailerLen)
	if n, _ := file.ReadAt(trailer, size-cacheTrailerLen); n != len(trailer) {
		return nil, 0, 0, false
	}
	if tableAt, ok = parseCacheTrailer(trailer, size); !ok {
		return nil, 0, 0, false
	}
	table := make([]byte, size-tableAt)
	if n, _ := file.ReadAt(table, tableAt); n != len(table) {
		return nil, 0, 0, false
	}
	places, ok = parseCacheTable(table, uint32(tableAt))
	return places, tableAt, size, ok
}
