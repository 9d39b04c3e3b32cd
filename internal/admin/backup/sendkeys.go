package backup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"iter"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/ledger"
)

const (
	// A keys file is sent once it has keysFileBytes, or after keysInterval even if it is empty. The
	// client would give up on a node that is silent while it lists a large key store.
	keysFileBytes = 256 << 10
	keysInterval  = 5 * time.Second
)

// sendKeys sends the objects of the key store that the backup lacks. If it cannot send them all, it
// continues with the names of the keys that the backup needs.
func (s *Snapshot) sendKeys(ctx context.Context, out *sender, flush func() error, r client.BackupRequest) error {
	has := subject.ParseDigests(r.KeyDigests)
	if s.keys == nil {
		reason := []byte("it has no erasure.master_key_file")
		return errors.Join(out.writeFile(errorFile, reason), out.writeFile(errorFile, reason))
	}
	isWhole, err := sendObjects(ctx, out, flush, has, s.keyObjects)
	if err != nil {
		return err
	}
	if !isWhole {
		_, err = sendObjects(ctx, out, flush, has, s.keys.NeededExcept)
	}
	return err
}

// sendObjects sends all objects that read yields. If read has yielded an error, it ends with the file
// "error", and reports false.
func sendObjects(ctx context.Context, out *sender, flush func() error, has subject.Digests,
	read func(context.Context, subject.Digests) iter.Seq2[subject.Object, error],
) (isWhole bool, _ error) {
	ctx, cancel := context.WithCancel(ctx)
	var reader errgroup.Group
	defer func() { _ = reader.Wait() }() // its error is handled below, unless sending has failed
	defer cancel()
	objects := make(chan subject.Object)
	reader.Go(func() (failure error) {
		defer close(objects)
		for o, err := range read(ctx, has) {
			if err != nil {
				failure = cmp.Or(failure, err)
				continue
			}
			select {
			case objects <- o:
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		return failure
	})
	ticker := time.NewTicker(keysInterval)
	defer ticker.Stop()
	var file bytes.Buffer
	for more := true; more; {
		var o subject.Object
		select {
		case o, more = <-objects:
			if more && json.NewEncoder(&file).Encode(o) == nil && file.Len() < keysFileBytes {
				continue
			}
		case <-ticker.C:
		}
		if err := errors.Join(out.writeFile(keysFile, file.Bytes()), out.Flush(), flush()); err != nil {
			return false, err
		}
		file.Reset()
	}
	if err := reader.Wait(); err != nil {
		return false, out.writeFile(errorFile, []byte(err.Error()))
	}
	return true, out.writeFile(keysEndFile, nil)
}

// keyObjects yields what the backup lacks of the key store, and then the tombstones that it lacks for
// the ledger's erasures. A key store that was itself restored may not have those. It continues after
// an error, such as a missing key that a value needs.
func (s *Snapshot) keyObjects(ctx context.Context, has subject.Digests) iter.Seq2[subject.Object, error] {
	return func(yield func(subject.Object, error) bool) {
		missing, err := s.keys.FindMissing(ctx, subject.Listing)
		if err == nil && missing.Keys > 0 {
			err = errors.New(missing.Problem())
		}
		if err != nil && !yield(subject.Object{}, err) {
			return
		}
		if !errors.As(err, new(*subject.StoreError)) { // otherwise, this would wait for the store again
			for o, err := range s.keys.BackupExcept(ctx, has) {
				if !yield(o, err) {
					return
				}
			}
		}
		// The keys of a pending erasure stay in the backup, as they do in the key store.
		if err := eachStatus(s.ledger, func(id erasure.SubjectID, status erasure.Status) bool {
			o := subject.Tombstone(id, status.Destroyed)
			return status.Destroyed == 0 || has.Contains(o.Name) || yield(o, nil)
		}); err != nil {
			yield(subject.Object{}, err)
		}
	}
}

// A scanner is a ledger or an archive.
type scanner interface {
	NextSeq() uint64
	Scan(ledger.ScanOptions) (ledger.Iterator, error)
}

// eachStatus passes the status of each subject that has one to yield.
func eachStatus(l scanner, yield func(erasure.SubjectID, erasure.Status) bool) error {
	statuses, err := l.Scan(ledger.ScanOptions{Prefix: []byte(system.StatusPrefix), AsOf: l.NextSeq() - 1})
	if err != nil {
		return err
	}
	defer statuses.Close()
	for statuses.Next() {
		id, ok := erasure.ParseStatusKey(statuses.Entry().Key)
		if !ok {
			continue // erasure.StoreKey
		}
		status, err := erasure.ParseStatus(statuses.Entry().Value)
		if err != nil || !yield(id, status) {
			return err
		}
	}
	return statuses.Err()
}
