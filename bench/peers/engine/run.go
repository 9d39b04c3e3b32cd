package engine

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
	"github.com/scribe-ledger/scribe/internal/test/dataset"
)

// Options configures the benchmark. A zero field selects the default in its comment.
type Options struct {
	Entries    int           // default 1,000,000
	Rounds     int           // default 3
	CacheBytes int64         // size of the hot cache; default twice the data
	Writers    int           // default 256
	Batch      int           // entries per batch of the bulk load; default 1000
	LogBytes   int64         // size of the log to recover; default 256 MiB
	Durable    int           // number of durable writes; default a fifth of Entries, at least 500,000
	Soak       time.Duration // duration of durable writes per side; replaces Durable
	Zstd       bool          // use zstd instead of Snappy and S2
	Phases     []string      // default all
	Sides      []string      // default "pebble" and "scribe"; "device" is optional
	Dir        string        // for temporary data; default os.TempDir
	Program    string        // runs a phase when given -child and a plan
	Log        io.Writer     // receives one line per phase
}

func (o Options) withDefaults() Options {
	o.Entries, o.Rounds, o.Writers, o.Batch = cmp.Or(o.Entries, 1_000_000), cmp.Or(o.Rounds, 3), cmp.Or(o.Writers, 256), cmp.Or(o.Batch, 1000)
	o.CacheBytes, o.LogBytes = cmp.Or(o.CacheBytes, 2*int64(o.Entries)*dataset.EntryBytes), cmp.Or(o.LogBytes, 256<<20)
	o.Durable, o.Log = cmp.Or(o.Durable, max(o.Entries/5, 500_000)), cmp.Or(o.Log, io.Discard)
	if len(o.Sides) == 0 {
		o.Sides = []string{"pebble", "scribe"}
	}
	return o
}

// results holds the figures of all rounds, by side.
type results map[string][]figures

// Run measures both sides.
func Run(ctx context.Context, o Options) (results, error) {
	o = o.withDefaults()
	out := results{}
	for round := range o.Rounds {
		dir, err := os.MkdirTemp(o.Dir, "engine")
		if err != nil {
			return nil, err
		}
		err = runRound(ctx, o, round, dir, out)
		if rerr := os.RemoveAll(dir); err == nil {
			err = rerr
		}
		if err != nil {
			return out, err
		}
	}
	return out, nil
}

func runRound(ctx context.Context, o Options, round int, dir string, out results) error {
	sides := slices.Clone(o.Sides)
	if round%2 == 1 {
		slices.Reverse(sides)
	}
	for _, side := range o.Sides {
		out[side] = append(out[side], nil)
	}
	for _, x := range phases {
		if len(o.Phases) > 0 && !slices.Contains(o.Phases, x.name) {
			continue
		}
		for _, side := range sides {
			p := plan{Side: side, Phase: x.name, Entries: o.Entries, CacheBytes: o.CacheBytes, Writers: o.Writers,
				Batch: o.Batch, LogBytes: o.LogBytes, Durable: o.Durable, Soak: o.Soak, Zstd: o.Zstd}
			p.Dir = filepath.Join(dir, side)
			switch x.name {
			case "durable", "crash", "recover":
				p.Dir += "-" + map[bool]string{true: "durable", false: "crash"}[x.name == "durable"]
			}
			if err := os.MkdirAll(p.Dir, 0o755); err != nil {
				return err
			}
			began := time.Now()
			var got figures
			if err := measure.Child(ctx, o.Program, p, &got); err != nil {
				return fmt.Errorf("%s of %s: %w", x.name, side, err)
			}
			fmt.Fprintf(o.Log, "round %d  %-8s %-7s %6.1fs", round+1, x.name, side, time.Since(began).Seconds())
			for _, f := range got {
				fmt.Fprintf(o.Log, "  %s=%.4g", f.Name, f.Value)
			}
			fmt.Fprintln(o.Log)
			last := len(out[side]) - 1
			out[side][last] = append(out[side][last], got...)
		}
	}
	return nil
}
