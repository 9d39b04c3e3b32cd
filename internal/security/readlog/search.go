package readlog

import (
	"bufio"
	"bytes"
	"cmp"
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
	Versions []Version // by ascending seq
	Origins  Origins
	// Found is called for each of Versions that an event includes. An error ends the scan.
	Found func(e Event, seq uint64) error
}

// Counts describes the lines of one file.
type Counts struct {
	Valid, Malformed int // a line of which only a part is usable counts as both
	Foreign          int // valid lines of an origin that the ledger never had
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

// hasReversedRun reports whether a run ends before it starts. Only corruption causes that, and the seqs
// of such a run are lost. The line's other runs can still be searched.
func hasReversedRun(runs [][2]uint64) bool {
	return slices.ContainsFunc(runs, func(run [2]uint64) bool { return run[0] > run[1] })
}

func (s *Search) matchLine(line []byte, counts *Counts) error {
	if len(bytes.TrimSpace(line)) == 0 {
		return nil
	}
	e, ok := parseLine(line)
	isMalformed := !ok || hasReversedRun(e.Seqs)
	if isMalformed {
		counts.Malformed++
	}
	if !ok {
		// In concatenated files, a whole line can follow a torn one without a line break.
		start := max(0, bytes.LastIndex(line, []byte(`{"time":`)))
		e, ok = parseLine(line[start:])
	}
	if !ok {
		return nil
	}
	counts.Valid++
	if !s.Origins.isOwn(e.Origin) {
		counts.Foreign++
		return nil
	}
	return s.matchEvent(e)
}

// matchEvent reports the versions that e includes.
func (s *Search) matchEvent(e Event) error {
	runs := e.Seqs
	if len(runs) == 0 {
		runs = [][2]uint64{{0, math.MaxUint64}}
	}
	for _, run := range runs {
		first, _ := slices.BinarySearchFunc(s.Versions, run[0], func(v Version, seq uint64) int { return cmp.Compare(v.Seq, seq) })
		for _, v := range s.Versions[first:] {
			if v.Seq > run[1] {
				break
			}
			if !s.Origins.canHaveSent(&e, v) {
				continue
			}
			if err := s.Found(e, v.Seq); err != nil {
				return err
			}
		}
	}
	return nil
}
