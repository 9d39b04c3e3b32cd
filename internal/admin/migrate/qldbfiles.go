package migrate

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/klauspost/compress/zstd"

	"github.com/scribe-ledger/scribe/internal/base/lazy"
)

// maxLineBytes limits a block and a manifest. A QLDB transaction has at most 4 MB.
const maxLineBytes = 64 << 20

var (
	// dataExtensions selects the data files in a directory. Ion files are selected only so that
	// the error can name the conversion script.
	dataExtensions = []string{".json", ".jsonl", ".ndjson", ".ion"}
	// dataName matches the name of a data file: STRAND.FIRST-LAST.json.
	dataName = lazy.Regexp(`^([^.]+)\.\d+-(\d+)\.`)
	// ionText matches the start of Ion text, whose field names have no quotes.
	ionText = lazy.Regexp(`^(\$ion|\{\s*[A-Za-z])`)
)

// A dataFile holds consecutive blocks of a journal.
type dataFile struct {
	path  string
	first int64
}

// findDataFiles returns the data files among the named files and in the named directories, in the
// order of their first blocks. It also returns the paths of the files that it skips. It fails
// if a manifest shows that an export is incomplete.
func findDataFiles(names []string) (files []dataFile, skipped []string, err error) {
	var paths, manifests []string
	for _, name := range names {
		info, err := os.Stat(name)
		if err != nil {
			return nil, nil, err
		}
		if info.IsDir() {
			name += string(filepath.Separator) // follows a link
		} else if !info.Mode().IsRegular() {
			return nil, nil, fmt.Errorf("%s is not a regular file; save the export first, because it is read several times", name)
		}
		if err := filepath.WalkDir(name, func(path string, d fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case path != name && strings.HasPrefix(d.Name(), ".") && d.IsDir():
				return fs.SkipDir
			case path != name && strings.HasPrefix(d.Name(), "."), d.IsDir():
			case strings.HasSuffix(plainName(path), ".manifest"):
				manifests = append(manifests, path)
			case path == name, slices.Contains(dataExtensions, strings.ToLower(filepath.Ext(plainName(path)))):
				paths = append(paths, path)
			default:
				skipped = append(skipped, path)
			}
			return nil
		}); err != nil {
			return nil, nil, err
		}
	}
	listed, err := readManifests(manifests, paths)
	if err != nil {
		return nil, nil, err
	}
	for _, path := range paths {
		first, err := readFirstBlock(path)
		switch {
		case !slices.Contains(names, path) && listed.isExcluded(path):
			skipped = append(skipped, path)
		case err != nil:
			return nil, nil, err
		case first != nil:
			files = append(files, dataFile{path, *first.Address.SequenceNo})
		}
	}
	if len(files) == 0 {
		return nil, nil, errors.New("found no journal blocks; name the directory of a QLDB export, with files such as STRAND.0-99.json")
	}
	slices.SortStableFunc(files, func(a, b dataFile) int { return cmp.Compare(a.first, b.first) })
	return files, skipped, nil
}

// readFirstBlock returns the first block of a data file, or nil if the file is empty.
func readFirstBlock(path string) (*block, error) {
	for b, err := range readBlocks(path) {
		return b, err
	}
	return nil, nil
}

// plainName returns a file's name without the extension of its compression.
func plainName(path string) string {
	return strings.TrimSuffix(strings.TrimSuffix(filepath.Base(path), ".gz"), ".zst")
}

// readLines calls visit for each line of a file that is not blank. The file may be compressed.
func readLines(path string, visit func(line []byte, number int) error) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	var r io.Reader = f
	switch filepath.Ext(path) {
	case ".gz":
		r, err = gzip.NewReader(f)
	case ".zst":
		var z *zstd.Decoder
		if z, err = zstd.NewReader(f, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(128<<20)); err == nil {
			defer z.Close()
			r = z
		}
	}
	if err != nil {
		return fmt.Errorf("reading %s: %w", path, err)
	}
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, maxLineBytes)
	for number := 1; lines.Scan() && lines.Err() == nil; number++ {
		if line := bytes.TrimSpace(bytes.TrimPrefix(lines.Bytes(), []byte("\ufeff"))); len(line) > 0 {
			if err := visit(line, number); err != nil {
				return err
			}
		}
	}
	if err := lines.Err(); errors.Is(err, bufio.ErrTooLong) {
		return fmt.Errorf("%s has a line of more than %d MiB, so it is not a JSON Lines export", path, maxLineBytes>>20)
	} else if err != nil {
		return fmt.Errorf("reading %s: %w", path, err)
	}
	return nil
}

// readBlocks yields the blocks of a data file. If the file has the name that QLDB gave it,
// readBlocks fails unless the last block is the one that the name states.
func readBlocks(path string) iter.Seq2[*block, error] {
	return sequence(func(emit func(*block) error) error {
		strand, last := "", int64(-1)
		err := readLines(path, func(line []byte, number int) error {
			b := &block{place: fmt.Sprintf("%s, line %d", path, number)}
			if err := b.parse(line); err != nil {
				return fmt.Errorf("%s: %w", b.place, err)
			}
			strand, last = b.Address.StrandID, *b.Address.SequenceNo
			return emit(b)
		})
		m := dataName().FindStringSubmatch(filepath.Base(path))
		if err == nil && m != nil && (strand == m[1] || strand == "") && m[2] != strconv.FormatInt(last, 10) {
			return fmt.Errorf("%s does not end with block %s, as its name says; download it again", path, m[2])
		}
		return err
	})
}

func (b *block) parse(line []byte) error {
	switch {
	case bytes.HasPrefix(line, []byte("\xe0\x01\x00\xea")):
		return errors.New("this is binary Ion; " + ionRemedy)
	case ionText().Match(line), strings.Contains(b.place, ".ion, line ") && !json.Valid(line):
		return errors.New("this is Ion text; " + ionRemedy)
	}
	if err := json.Unmarshal(line, b); err != nil {
		return fmt.Errorf("expected a journal block on one line of JSON: %w", err)
	}
	if b.Address.StrandID == "" || b.Address.SequenceNo == nil || *b.Address.SequenceNo < 0 || (b.Hash == "" && b.TransactionID == "" && b.Revisions == nil) {
		return errors.New("expected a journal block, with blockAddress and blockHash")
	}
	return nil
}
