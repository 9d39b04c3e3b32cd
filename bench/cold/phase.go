package cold

import (
	"time"
)

// A figure is one measurement.
type figure struct {
	Name  string
	Value float64
}

// figures lists measurements in the order in which they were taken.
type figures []figure

func (f *figures) add(name string, value float64) { *f = append(*f, figure{name, value}) }

// rate adds a figure in bytes per second.
func (f *figures) rate(name string, bytes int64, took time.Duration) {
	f.add(name+", MB/s", float64(bytes)/1e6/took.Seconds())
}

func ms(d time.Duration) float64 { return d.Seconds() * 1e3 }

// phases maps names to phases. build must run before the phases that read its data.
var phases = map[string]func(plan) (figures, error){
	"build": runBuild,
	"point": runPoint,
	"scan":  runScan, "scan-plain": runScanPlain,
	"sdk": runTransferManager, "sdk-sha256": runTransferManagerSHA256, "put": runPut, "upload": runUpload, "daemon": runDaemon,
	"fetch": runFetch, "download": runDownload, "serve": runServe,
	"writes": runWrites,
}

// A part is a benchmark that can be selected by name.
type part struct {
	name      string
	phases    []string // run in reverse order in every other round
	needsData bool
	once      bool // runs its own rounds
}

var parts = []part{
	{name: "point", phases: []string{"point"}, needsData: true},
	{name: "scan", phases: []string{"scan-plain", "scan"}, needsData: true},
	{name: "upload", phases: []string{"sdk", "sdk-sha256", "put", "upload", "daemon"}, needsData: true},
	{name: "restore", phases: []string{"download", "fetch", "serve"}, needsData: true},
	{name: "writes", phases: []string{"writes"}, once: true},
}
