package ledger

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/scribe-ledger/scribe/ledger/command"
)

// maxColdLookups limits the concurrent key lookups for one command when lookups may go to the
// object store.
const maxColdLookups = 16

// Check looks up the keys that a command's outcome depends on, for command.EncodeWithLookups.
// Corruption or an unavailable object store is thus detected before the command is replicated, and
// only its client sees the error. A command that depends on no key has no lookups. Check does not
// predict the outcome, because other commands may be applied first.
//
// It returns a *vfs.CorruptError, a *ColdError if the object store cannot be read, the context's
// error, ErrClosed, ErrRebuilding or an I/O error.
func (l *Ledger) Check(ctx context.Context, w *Command) (Lookups, error) {
	n := command.Dependent(w.Ops)
	size := l.published.Load() // load the size before the view; see findVersion
	if n == 0 || size == 0 {
		return Lookups{}, nil
	}
	v, err := l.acquire()
	if err != nil {
		return Lookups{}, err
	}
	defer v.release()
	found := Lookups{Size: size, Newest: make([]Lookup, n)}
	if !l.opts.Manual && n > 1 && slices.ContainsFunc(v.tables, (*table).isCold) {
		err = v.findConcurrently(ctx, w.Ops, found)
	} else {
		err = v.findEach(ctx, w.Ops, found)
	}
	if err != nil {
		l.corruption.report(err)
		return Lookups{}, err
	}
	return found, nil
}

// findEach looks up the newest version of each op's key sequentially.
func (v *view) findEach(ctx context.Context, ops []WriteOp, found Lookups) (err error) {
	n := 0
	for i := range ops {
		if !ops[i].DependsOnKey() {
			continue
		}
		if found.Newest[n], err = v.findOne(ctx, ops[i].Key, found.Size); err != nil {
			return err
		}
		n++
	}
	return nil
}

// findConcurrently is like findEach but runs several lookups concurrently, because each may need an
// object store request.
func (v *view) findConcurrently(ctx context.Context, ops []WriteOp, found Lookups) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxColdLookups)
	places := found.Newest
	for i := range ops {
		if !ops[i].DependsOnKey() {
			continue
		}
		place := &places[0]
		places = places[1:]
		group.Go(func() (err error) {
			*place, err = v.findOne(ctx, ops[i].Key, found.Size)
			return err
		})
	}
	return group.Wait()
}

func (v *view) findOne(ctx context.Context, key []byte, size uint64) (Lookup, error) {
	if err := ctx.Err(); err != nil {
		return Lookup{}, err
	}
	return v.newestVersion(key, 0, size-1)
}
