package cold

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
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
	for _, v := range []struct {
		is *int
		as int
	}{{&o.Entries, 2_000_000}, {&o.Rounds, 3}, {&o.Reads, 2000}, {&o.Gets, 8}, {&o.Files, 2}, {&o.Writers, 64},
		{&o.WriteRate, 2000}} {
		if *v.is == 0 {
			*v.is = v.as
		}
	}
	if o.PieceBytes == 0 {
		o.PieceBytes = 4 << 20
	}
	if o.UploadBytes == 0 {
		o.UploadBytes = 2 << 30
	}
	if o.Turn == 0 {
		o.Turn = 6 * time.Second
	}
	if o.Calm == 0 {
		o.Calm = o.Turn
	}
	if o.Kind == "" {
		o.Kind = s3test.VersityGW
	}
	if o.Log == nil {
		o.Log = io.Discard
	}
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
	names   []string // result names in measurement order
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
	for round := range rounds {
		phases := slices.Clone(p.phases)
		if round%2 == 1 {
			slices.Reverse(phases)
		}
		for _, name := range phases {
			if err := l.phase(ctx, name); err != nil {
				return err
			}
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
		if l.results[f.Name] == nil {
			l.names = append(l.names, f.Name)
		}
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
