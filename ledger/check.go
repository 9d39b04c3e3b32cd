package ledger

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/scribe-ledger/scribe/ledger/command"
)

// maxColdLookups is how many keys of one command are looked up at a time where a lookup may wait for the object store.
const maxColdLookups = 16

// Check looks up what the outcome of a command depends on, for command.EncodeFound. So damage, and an object store that is
// away, are found before the command is in every replica's log, and only its client gets the error. A command that depends on
// nothing has no findings. Check does not tell the outcome: other commands may come first.
//
// Errors: *vfs.CorruptError, *ColdError when the object store cannot be read, the context's once it has ended, ErrClosed,
// ErrRebuilding, an I/O error.
func (l *Ledger) Check(ctx context.Context, w *Command) (Findings, error) {
	n := command.Dependent(w.Ops)
	size := l.published.Load() // before the view, see version
	if n == 0 || size == 0 {
		return Findings{}, nil
	}
	v, err := l.acquire()
	if err != nil {
		return Findings{}, err
	}
	defer v.release()
	found := Findings{Size: size, Newest: make([]Finding, n)}
	if !l.opts.Manual && n > 1 && slices.ContainsFunc(v.tables, (*table).cold) {
		err = v.findConcurrently(ctx, w.Ops, found)
	} else {
		err = v.findEach(ctx, w.Ops, found)
	}
	if err != nil {
		l.damage.report(err)
		return Findings{}, err
	}
	return found, nil
}

// findEach finds the newest versions of the ops' keys, one after the other.
func (v *view) findEach(ctx context.Context, ops []WriteOp, found Findings) (err error) {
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

// findConcurrently is findEach for keys that may take a request to the object store each: it waits for several at a time.
func (v *view) findConcurrently(ctx context.Context, ops []WriteOp, found Findings) error {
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

func (v *view) findOne(ctx context.Context, key []byte, size uint64) (Finding, error) {
	if err := ctx.Err(); err != nil {
		return Finding{}, err
	}
	return v.newest(key, 0, size-1)
}
