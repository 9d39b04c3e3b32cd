package books

import (
	"encoding/gob"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
)

// chunkItems is the number of a spool's items that stay in memory.
const chunkItems = 10_000

// A spool is a list of any length. All but its last items wait in a temporary file until close.
type spool[T any] struct {
	last    []T
	file    *os.File // nil until there are more than chunkItems
	offsets []int64  // of the chunks in file
}

func (s *spool[T]) add(item T) error {
	if len(s.last) == chunkItems {
		if err := s.spill(); err != nil {
			return fmt.Errorf("store the report in a temporary file: %w", err)
		}
	}
	s.last = append(s.last, item)
	return nil
}

// spill moves the items from memory to the file.
func (s *spool[T]) spill() (err error) {
	if s.file == nil {
		s.file, err = os.CreateTemp("", "scribe-report-")
		if err != nil {
			return err
		}
		_ = os.Remove(s.file.Name()) // so that a kill leaves nothing; on Windows, close removes it
	}
	offset, err := s.file.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	if err := gob.NewEncoder(s.file).Encode(s.last); err != nil {
		return err
	}
	s.offsets = append(s.offsets, offset)
	s.last = s.last[:0]
	return nil
}

// chunk returns the i-th chunk of items. The one after those in the file is in memory.
func (s *spool[T]) chunk(i int) (items []T, _ error) {
	if i == len(s.offsets) {
		return s.last, nil
	}
	stored := io.NewSectionReader(s.file, s.offsets[i], math.MaxInt64-s.offsets[i])
	if err := gob.NewDecoder(stored).Decode(&items); err != nil {
		return nil, fmt.Errorf("read the report from a temporary file: %w", err)
	}
	return items, nil
}

// visit passes each item to f, in the order in which they were added.
func (s *spool[T]) visit(f func(T)) error {
	for i := range len(s.offsets) + 1 {
		items, err := s.chunk(i)
		if err != nil {
			return err
		}
		for _, item := range items {
			f(item)
		}
	}
	return nil
}

// visitBackward is like visit in reverse order, and stops at the first error of f.
func (s *spool[T]) visitBackward(f func(T) error) error {
	for i := len(s.offsets); i >= 0; i-- {
		items, err := s.chunk(i)
		if err != nil {
			return err
		}
		for _, item := range slices.Backward(items) {
			if err := f(item); err != nil {
				return err
			}
		}
	}
	return nil
}

// close deletes the items, and leaves an empty spool.
func (s *spool[T]) close() error {
	file := s.file
	*s = spool[T]{}
	if file == nil {
		return nil
	}
	defer os.Remove(file.Name())
	return file.Close()
}
