package cold

import (
	"cmp"
	"io"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
)

// A row of the report has a measurement, its baseline and the goal.
type row struct {
	ours, against string
	goal          string
}

// rows lists the report's rows. In a row without a baseline, the goal applies to the measurement
// itself.
var rows = []row{
	{"point read, median, ms", "point read: the store's own GET, median, ms", ""},
	{"point read: difference of medians, ms", "", "≤ 0.5"},
	{"point read, p99, ms", "point read: the store's own GET, p99, ms", ""},
	{"point read: requests, mean", "", "1"},
	{"point read: requests, most", "", "1"},
	{"point read: bytes, mean", "", ""},
	{"point read: bytes, most", "", "a block + 4 KiB"},
	{"scan, MB/s", "scan: plain parallel GETs, MB/s", "≥ 0.6"},
	{"scan, of keys and values, MB/s", "", ""},
	{"scan, entries/s", "", ""},
	{"upload: hash and put, MB/s", "upload: the SDK's transfer manager, MB/s", "≥ 0.8"},
	{"upload: hash and put, MB/s", "upload: the SDK's transfer manager with SHA-256, MB/s", ""},
	{"upload: read back, MB/s", "", ""},
	{"upload, hashed and read back, MB/s", "upload: the SDK's transfer manager, MB/s", ""},
	{"upload, verified, hashed and read back, MB/s", "upload: the SDK's transfer manager, MB/s", ""},
	{"upload, hashed and read back: memory grew by, MiB", "upload: the SDK's transfer manager: memory grew by, MiB", "< 64 MiB"},
	{"upload, verified, hashed and read back: memory grew by, MiB", "", ""},
	{"restore, all fetched, MB/s", "restore: plain parallel GETs into files, MB/s", "≥ 0.8"},
	{"restore, all fetched, MB/s", "restore: plain parallel GETs into files, synced, MB/s", ""},
	{"restore, all fetched, s", "", ""},
	{"restore, serving reads, s", "", "≤ 5"},
	{"writes, it answers 503: p99, ms", "writes, the store works: p99, ms", "≤ 1.2"},
	{"writes, it answers nothing: p99, ms", "writes, the store works: p99, ms", "≤ 1.2"},
	{"writes, it works again: p99, ms", "writes, the store works: p99, ms", ""},
	{"writes, it answers 503: p50, ms", "writes, the store works: p50, ms", ""},
	{"writes, it answers nothing: p50, ms", "writes, the store works: p50, ms", ""},
	{"writes: windows left out", "writes: windows", ""},
	{"writes: until all is uploaded once the store is back, s", "", ""},
}

func (l *lab) median(name string) (float64, bool) {
	return measure.Median(l.results[name]), len(l.results[name]) > 0
}

// report writes the table of results.
func (l *lab) report(w io.Writer) {
	table := measure.NewTable(w, "", "Scribe", "beside", "", "ratio", "goal")
	for _, r := range rows {
		ours, isMeasured := l.median(r.ours)
		if against, ok := l.median(r.against); isMeasured && ok {
			table.Row(r.ours, ours, r.against, against, measure.Ratio(ours, against), cmp.Or(r.goal, "–"))
		} else if isMeasured {
			table.Row(r.ours, ours, "–", "–", "–", cmp.Or(r.goal, "–"))
		}
	}
}
