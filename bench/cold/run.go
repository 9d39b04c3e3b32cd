package cold

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
	"github.com/scribe-ledger/scribe/internal/storage/s3test"
)

// Options configures the benchmark. A zero field selects the default in its comment.
type Options struct {
	Entries     int           // size of the ledger; default 2,000,000
	Rounds      int           // per part; default 3
	Reads       int           // point reads per round; default 2000
	Gets        int           // concurrent plain GETs; default 8
	PieceBytes  int64         // size of a plain GET; default 4 MiB
	Files       int           // concurrent uploads; default 2
	UploadBytes int64         // per round and side; default 2 GiB
	PartBytes   int64         // upload part size; default as in s3store
	Parallel    int           // concurrent parts; default as in s3store
	Delay       time.Duration // simulated latency of each response
	Rate        float64       // simulated bandwidth in bytes per second
	Writers     int           // default 64
	WriteRate   int           // total writes per second; default 2000
	Turn        time.Duration // duration of one store condition; default 6 s
	Calm        time.Duration // duration of the working condition; default Turn
	Zstd        bool          // use zstd instead of S2
	Kind        string        // S3 server; default versitygw
	Profiles    string        // directory for CPU profiles of Scribe's side
	Dir         string        // for temporary data; default os.TempDir
	Program     string        // runs a phase when given -child and a plan
	Log         io.Writer     // receives one line per phase
}

func (o Options) withDefaults() Options {
	o.Entries, o.Rounds, o.Reads = cmp.Or(o.Entries, 2_000_000), cmp.Or(o.Rounds, 3), cmp.Or(o.Reads, 2000)
	o.Gets, o.PieceBytes = cmp.Or(o.Gets, 8), cmp.Or(o.PieceBytes, 4<<20)
	o.Files, o.UploadBytes = cmp.Or(o.Files, 2), cmp.Or(o.UploadBytes, 2<<30)
	o.Writers, o.WriteRate, o.Turn = cmp.Or(o.Writers, 64), cmp.Or(o.WriteRate, 2000), cmp.Or(o.Turn, 6*time.Second)
	o.Calm, o.Kind, o.Log = cmp.Or(o.Calm, o.Turn), cmp.Or(o.Kind, s3test.VersityGW), cmp.Or(o.Log, io.Discard)
	return o
}

// A plan holds the parameters of a child process.
type plan struct {
	Phase  string
	Dir    string // an empty directory for the child
	Source string // data directory of the node that built the data
	Bucket bucket
	Options
}

// A lab is a store with a published ledger.
type lab struct {
	opts    Options
	dir     string
	server  *s3test.Server
	bucket  bucket
	built   bool
	results map[string][]float64
}

func newLab(o Options) (*lab, error) {
	o = o.withDefaults()
	dir, err := os.MkdirTemp(o.Dir, "cold")
	if err != nil {
		return nil, err
	}
	s, err := s3test.Run(o.Kind, dir, 0)
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	b := bucket{Endpoint: s.Endpoint, Region: s.Region, Name: s.Bucket, AccessKey: s.AccessKey, SecretKey: s.SecretKey,
		PartBytes: o.PartBytes, Parallel: o.Parallel, Delay: o.Delay, Rate: o.Rate}
	return &lab{opts: o, dir: dir, server: s, bucket: b, results: map[string][]float64{}}, nil
}

func (l *lab) close() error {
	l.server.Stop()
	return os.RemoveAll(l.dir)
}

// part runs the phases of one part for all rounds.
func (l *lab) part(ctx context.Context, p part) error {
	if p.needsData && !l.built {
		l.built = true
		if err := l.phase(ctx, "build"); err != nil {
			return err
		}
	}
	rounds := l.opts.Rounds
	if p.once {
		rounds = 1
	}
	for _, name := range measure.Alternate(rounds, p.phases...) {
		if err := l.phase(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

// phase runs a phase in a child process and records its figures.
func (l *lab) phase(ctx context.Context, name string) error {
	p := plan{Phase: name, Dir: filepath.Join(l.dir, name), Source: filepath.Join(l.dir, "build"), Bucket: l.bucket, Options: l.opts}
	p.Log = nil
	if err := os.Mkdir(p.Dir, 0o755); err != nil {
		return err
	}
	began := time.Now()
	var got figures
	if err := measure.Child(ctx, l.opts.Program, p, &got); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	fmt.Fprintf(l.opts.Log, "%-10s %6.1fs", name, time.Since(began).Seconds())
	for _, f := range got {
		fmt.Fprintf(l.opts.Log, "  %s=%.4g", f.Name, f.Value)
		l.results[f.Name] = append(l.results[f.Name], f.Value)
	}
	fmt.Fprintln(l.opts.Log)
	if name == "build" { // Its files are uploaded later.
		return nil
	}
	return os.RemoveAll(p.Dir)
}

// runPhase executes a plan.
func runPhase(p plan) (figures, error) {
	run, ok := phases[p.Phase]
	if !ok {
		return nil, fmt.Errorf("no phase %q", p.Phase)
	}
	return run(p)
}
