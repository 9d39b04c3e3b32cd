package readlog

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"io"
	"math"
	"slices"
)

// maxLineBytes exceeds the length of every line that a Writer writes.
const maxLineBytes = 1 << 20

// A Search finds the reads of some entries.
type Search struct {
	Seqs []uint64 // ascending
	// Shared has the number of entries that the ledger shares with each of its former origins, and
	// math.MaxUint64 for its current origin.
	Shared map[string]uint64
	// Found is called for each of Seqs that an event includes. An error ends the scan.
	Found func(e Event, seq uint64) error
}

// Counts describes the lines of one file.
type Counts struct {
	Valid, Malformed int
	Foreign          int // valid lines of an origin that the ledger never had
	Lost             int // valid lines with entries that the ledger has lost since
}

// Scan searches one file, which may be compressed with gzip. It skips malformed lines.
func (s *Search) Scan(in io.Reader) (counts Counts, _ error) {
	lines, err := decompress(in)
	if err != nil {
		return counts, err
	}
	for {
		line, readErr := lines.ReadSlice('\n')
		if readErr == bufio.ErrBufferFull {
			counts.Malformed++
			readErr = skipLine(lines)
		} else if err := s.matchLine(line, &counts); err != nil {
			return counts, err
		}
		if readErr == io.EOF {
			return counts, nil
		}
		if readErr != nil {
			return counts, readErr
		}
	}
}

// decompress recognizes gzip by its content, because log shippers rename files.
func decompress(in io.Reader) (*bufio.Reader, error) {
	raw := bufio.NewReaderSize(in, maxLineBytes)
	magic, err := raw.Peek(2)
	if err != nil && err != io.EOF {
		return nil, err
	}
	if string(magic) != "\x1f\x8b" {
		return raw, nil
	}
	plain, err := gzip.NewReader(raw)
	if err != nil {
		return nil, err
	}
	return bufio.NewReaderSize(plain, maxLineBytes), nil
}

func skipLine(lines *bufio.Reader) error {
	for {
		if _, err := lines.ReadSlice('\n'); err != bufio.ErrBufferFull {
			return err
		}
	}
}

// parseLine returns the event in a line, and reports whether there is one.
func parseLine(line []byte) (e Event, ok bool) {
	err := json.Unmarshal(line, &e)
	return e, err == nil && !e.Time.IsZero() && (e.All || len(e.Seqs) > 0)
}

func (s *Search) matchLine(line []byte, counts *Counts) error {
	if len(bytes.TrimSpace(line)) == 0 {
		return nil
	}
	e, ok := parseLine(line)
	if !ok {
		counts.Malformed++
		// In concatenated files, a whole line can follow a torn one without a line break.
		start := max(0, bytes.LastIndex(line, []byte(`{"time":`)))
		e, ok = parseLine(line[start:])
	}
	if !ok {
		return nil
	}
	counts.Valid++
	shared, isKnown := s.Shared[e.Origin]
	switch {
	case e.Origin == "":
		// Listing a read of another history is better than hiding one of this history.
		shared = math.MaxUint64
	case !isKnown:
		counts.Foreign++
		return nil
	case slices.ContainsFunc(e.Seqs, func(run [2]uint64) bool { return run[1] >= shared }):
		counts.Lost++
	}
	return s.matchEvent(e, shared)
}

// matchEvent reports the wanted seqs below shared that e includes.
func (s *Search) matchEvent(e Event, shared uint64) error {
	runs := e.Seqs
	if len(runs) == 0 {
		runs = [][2]uint64{{0, math.MaxUint64}}
	}
	for _, run := range runs {
		first, _ := slices.BinarySearch(s.Seqs, run[0])
		for _, seq := range s.Seqs[first:] {
			if seq > run[1] || seq >= shared {
				break
			}
			if err := s.Found(e, seq); err != nil {
				return err
			}
		}
	}
	return nil
}
