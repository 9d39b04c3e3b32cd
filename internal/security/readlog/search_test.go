package readlog

import (
	"compress/gzip"
	"slices"
	"strings"
	"testing"
)

// search searches text for a ledger that has failed over from the origin "old" at size 3. The entry
// with seq n was written n seconds after the epoch.
func search(text string, seqs ...uint64) (found []uint64, _ Counts, _ error) {
	s := Search{Origins: Origins{Current: "new", Ends: map[string]uint64{"old": 3}}, Found: func(_ Event, seq uint64) error {
		found = append(found, seq)
		return nil
	}}
	for _, seq := range seqs {
		s.Versions = append(s.Versions, Version{Seq: seq, Time: int64(seq) * 1e6})
	}
	counts, err := s.Scan(strings.NewReader(text))
	return found, counts, err
}

func TestSearch(t *testing.T) {
	line := func(fields string) string { return `{"time":"2030-01-01T00:00:00Z",` + fields + "}\n" }
	both := line(`"origin":"new","seqs":[[0,2],[3,9]]`)
	for name, c := range map[string]struct {
		text   string
		want   []uint64
		counts Counts
	}{
		"empty":          {},
		"current origin": {both, []uint64{2, 3}, Counts{Valid: 1}},
		"other seqs":     {line(`"origin":"new","seqs":[[0,1],[4,4]]`), nil, Counts{Valid: 1}},
		"former origin":  {line(`"origin":"old","seqs":[[0,3]]`), []uint64{2}, Counts{Valid: 1}},
		"reused later":   {line(`"origin":"new/0123abcd","seqs":[[0,9]],"last_written":"1970-01-01T00:00:02.5Z"`), []uint64{2}, Counts{Valid: 1}},
		"reused earlier": {line(`"origin":"new/0123abcd","seqs":[[2,3]],"last_written":"1970-01-01T00:00:09Z"`), []uint64{2}, Counts{Valid: 1}},
		"other ledger":   {line(`"origin":"other","seqs":[[0,9]]`), nil, Counts{Valid: 1, Foreign: 1}},
		"everything":     {line(`"all":true`), []uint64{2, 3}, Counts{Valid: 1}},
		"torn":           {both[:20] + both + both[:40], []uint64{2, 3}, Counts{Valid: 1, Malformed: 2}},
		"reversed run":   {line(`"origin":"new","seqs":[[2,2],[9,3]]`), []uint64{2}, Counts{Valid: 1, Malformed: 1}},
		"too long":       {strings.Repeat("x", 2*maxLineBytes) + "\n" + both, []uint64{2, 3}, Counts{Valid: 1, Malformed: 1}},
		"audit file":     {line(`"event":"key"`), nil, Counts{Malformed: 1}},
	} {
		var packed strings.Builder
		w := gzip.NewWriter(&packed)
		_, err := w.Write([]byte(c.text))
		must(t, err)
		must(t, w.Close())
		for text, isCut := range map[string]bool{c.text: false, packed.String(): false, packed.String()[:packed.Len()-4]: true} {
			got, counts, err := search(text, 2, 3)
			if !slices.Equal(got, c.want) || counts != c.counts || (err != nil) != isCut {
				t.Errorf("%s: got %v, %+v, %v", name, got, counts, err)
			}
		}
	}
}

func TestManyRunsTakeSeveralLines(t *testing.T) {
	e := readOf(1)
	for i := range uint64(maxLineRuns + 2) {
		e.Seqs = append(e.Seqs, [2]uint64{2 * i, 2 * i})
	}
	lines, err := encodeLines(e)
	must(t, err)
	const last = 2*maxLineRuns + 2
	got, counts, err := search(string(lines), 1, 3, last)
	if err != nil || counts.Valid != 2 || !slices.Equal(got, []uint64{1, last}) || !strings.Contains(string(lines), "[[0,2],[4,4],") {
		t.Errorf("got %v, %+v, %v in %.200s", got, counts, err, lines)
	}
}
