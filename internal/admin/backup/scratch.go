package backup

import (
	"errors"
	"os"

	"github.com/scribe-ledger/scribe/tier/archive"
)

// ScratchFile is a temporary file. It is unlinked immediately if the system allows that for open
// files, and otherwise removed on Close.
type ScratchFile struct {
	*os.File
	named bool
}

// NewScratch creates a temporary file in the default directory for those.
func NewScratch() (archive.Scratch, error) {
	f, err := os.CreateTemp("", "scribe-copy-*")
	if err != nil {
		return nil, err
	}
	return ScratchFile{f, os.Remove(f.Name()) != nil}, nil
}

// Close implements archive.Scratch.
func (s ScratchFile) Close() error {
	err := s.File.Close()
	if s.named {
		err = errors.Join(err, os.Remove(s.Name()))
	}
	return err
}
