package fsck

import "github.com/scribe-ledger/scribe/vfs"

// source reads a segment file and tracks progress. It does not map the file, so a device error is a
// read error instead of a process fault.
type source struct {
	file    vfs.File
	size    int64
	counted int64
	advance func(int64)
}

// openSource opens a file and drops its cached pages, so that the check reads from the disk.
func openSource(fsys vfs.FS, name string, advance func(int64)) (*source, error) {
	f, err := fsys.Open(name)
	if err != nil {
		return nil, err
	}
	if err := f.DropCache(); err != nil {
		f.Close()
		return nil, err
	}
	size, err := f.Size()
	if err != nil {
		f.Close()
		return nil, err
	}
	return &source{file: f, size: size, advance: advance}, nil
}

// ReadAt implements segfile.Source.
func (s *source) ReadAt(p []byte, off int64) (int, error) {
	n, err := s.file.ReadAt(p, off)
	s.addProgress(int64(n))
	return n, err
}

// addProgress advances the progress, up to the file's size; some parts are read more than once.
func (s *source) addProgress(n int64) {
	n = min(n, s.size-s.counted)
	s.counted += n
	s.advance(n)
}

// Size implements segfile.Source.
func (s *source) Size() int64 { return s.size }

// Name implements segfile.Source.
func (s *source) Name() string { return s.file.Name() }

// close closes the file and counts its unread bytes as done.
func (s *source) close() {
	s.addProgress(s.size)
	s.file.Close()
}
