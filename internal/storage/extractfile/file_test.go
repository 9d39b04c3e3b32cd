package extractfile

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// writeFile merges three sources into a file of n records, two for each key.
func writeFile(t testing.TB, n uint64) (data []byte, records [][]byte, root merkle.Hash) {
	var leaves []merkle.Hash
	for i := range n {
		record, err := tlog.AppendRecord(nil, &tlog.Record{Op: tlog.OpPut, Seq: n - i, Key: fmt.Appendf(nil, "k%05d", i/2), ValueSize: 1, ValueHash: merkle.Hash{1}})
		if err != nil {
			t.Fatal(err)
		}
		records, leaves = append(records, record), append(leaves, merkle.LeafHash(record))
	}
	var sources []Source
	for next := range uint64(3) {
		sources = append(sources, func() ([]byte, error) {
			if next += 3; next-3 >= n {
				return nil, nil
			}
			return records[next-3], nil
		})
	}
	var out bytes.Buffer
	count, root, err := Write(&out, Merge(sources))
	if err != nil || count != n || root != merkle.RootOf(leaves) {
		t.Fatalf("%d records: got %d with root %v, %v", n, count, root, err)
	}
	return out.Bytes(), records, root
}

func scanAll(data []byte, count uint64, root merkle.Hash) (records [][]byte, _ error) {
	r, err := Open(bytes.NewReader(data), uint64(len(data)), count, root)
	if err != nil {
		return nil, err
	}
	for next := r.Scan(); ; {
		record, err := next()
		if record == nil {
			return records, err
		}
		records = append(records, record)
	}
}

func TestSearchesAndProofs(t *testing.T) {
	for _, n := range []uint64{0, 1, 3, 4, 5, 8, 12, 13, 31, 64, 100, 3001} {
		data, records, root := writeFile(t, n)
		if got, err := scanAll(data, n, root); err != nil || !slices.EqualFunc(got, records, bytes.Equal) {
			t.Fatalf("%d records: the scan has %d, %v", n, len(got), err)
		}
		r, _ := Open(bytes.NewReader(data), uint64(len(data)), n, root)
		for i := range n {
			v := versionOf(records[i])
			at, err1 := r.Search(v.key, v.seq)
			after, err2 := r.Search(v.key, v.seq-1)
			ordinals := slices.Compact([]uint64{i / 3, i, min(i+1, n-1)})
			proof, err3 := r.MultiProof(ordinals)
			var leaves []merkle.Hash
			for _, ordinal := range ordinals {
				record, _ := r.At(ordinal)
				leaves = append(leaves, merkle.LeafHash(record))
			}
			if err := errors.Join(err1, err2, err3, merkle.VerifyMulti(leaves, ordinals, n, proof, root)); err != nil || at != i || after != i+1 {
				t.Fatalf("record %d of %d: found at %d, before %d: %v", i, n, at, after, err)
			}
		}
	}
}

func TestCorruptionIsDetected(t *testing.T) {
	data, _, root := writeFile(t, 21)
	for i := range data {
		data[i] ^= 1
		_, changed := scanAll(data, 21, root)
		data[i] ^= 1
		if _, cut := scanAll(data[:i], 21, root); !errors.Is(changed, ErrUnreadable) || !errors.Is(cut, ErrUnreadable) {
			t.Fatalf("byte %d: changed: %v; cut off: %v", i, changed, cut)
		}
	}
	if _, err := scanAll(data, 21, merkle.Hash{1}); !errors.Is(err, ErrUnreadable) {
		t.Errorf("another root: %v", err)
	}
}

func FuzzScan(f *testing.F) {
	data, records, root := writeFile(f, 9)
	f.Add(data)
	f.Fuzz(func(t *testing.T, data []byte) {
		if got, err := scanAll(data, 9, root); err == nil && !slices.EqualFunc(got, records, bytes.Equal) {
			t.Errorf("got other records: %q", got)
		}
	})
}
