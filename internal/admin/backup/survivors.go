package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/dial"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/internal/storage/readonly"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// survivorTimeout limits how long a restore waits for the first response of a store that may be lost.
const survivorTimeout = 10 * time.Second

// Survivors describes what the ledger's own archive and key store know beyond a backup.
type Survivors struct {
	NewerEntries uint64  // of the archive, which the backup lacks
	HasKeyStore  bool    // the key store has survived
	Problems     []error // one for each store that could not be examined

	keyStore *subject.Copy                // nil unless HasKeyStore
	erased   map[erasure.SubjectID]uint32 // the newest generation that either store has erased
	// hasCurrentKeys indicates that the ledger's erasures have reached the key store.
	hasCurrentKeys bool
}

// A SurvivorError indicates that one of the ledger's own stores could not be examined.
type SurvivorError struct {
	Store string
	Err   error
}

func (e *SurvivorError) Error() string {
	return fmt.Sprintf("%s may have newer entries or erasures, but cannot be read: %v", e.Store, e.Err)
}

func (e *SurvivorError) Unwrap() error { return e.Err }

// findSurvivors compares the publication p in backup with the stores in o.
func (o *RestoreOptions) findSurvivors(ctx context.Context, backup objstore.Store, p *archive.Published) Survivors {
	s := Survivors{erased: make(map[erasure.SubjectID]uint32)}
	note := func(store objstore.Store, err error) {
		if err != nil && !errors.Is(err, objstore.ErrNoBucket) && !errors.Is(err, archive.ErrNothingPublished) {
			s.Problems = append(s.Problems, &SurvivorError{Store: store.Name(), Err: err})
		}
	}

	archives := []objstore.Store{backup}
	if o.Archive != nil && absoluteName(o.Archive.Name()) != absoluteName(backup.Name()) {
		archives = append(archives, o.Archive)
		note(o.Archive, archive.Follow(ctx, o.Archive, func() error { return s.examineArchive(ctx, o.Archive, backup, p) }))
	}
	if o.KeyStore != nil {
		note(o.KeyStore, s.examineKeyStore(ctx, o.KeyStore, p.Identity.LedgerID))
	}

	// The node checks only its own archive, which may be a new one.
	if s.hasCurrentKeys && mayMissErasures(ctx, archives, p.Identity.LedgerID) {
		s.hasCurrentKeys = false
	}
	return s
}

// mayMissErasures reports whether one of the archives records an outage of the key store, or cannot be read.
func mayMissErasures(ctx context.Context, archives []objstore.Store, ledgerID string) bool {
	ctx, cancel := dial.WithTimeout(ctx, survivorTimeout)
	defer cancel()

	return slices.ContainsFunc(archives, func(store objstore.Store) bool {
		missesErasures, err := ownership.MissesErasures(ctx, store, ledgerID)
		isUnreadable := err != nil && !errors.Is(err, objstore.ErrNoBucket)
		return missesErasures || isUnreadable
	})
}

// outage returns the first problem that may end by itself, or nil.
func (s *Survivors) outage() error {
	for _, problem := range s.Problems {
		if _, isTemporary := objstore.Temporary(problem); isTemporary {
			return problem
		}
	}
	return nil
}

func (s *Survivors) examineArchive(ctx context.Context, store, backup objstore.Store, p *archive.Published) error {
	limited, cancel := dial.WithTimeout(ctx, survivorTimeout)
	defer cancel()
	if latest, err := archive.ReadLatest(limited, store); err != nil || latest.LedgerID != p.Identity.LedgerID {
		return err
	}
	a, err := readonly.Open(ctx, store, readonly.Options{Interval: -1, Open: true})
	if err != nil {
		return err
	}
	defer a.Close()
	shared, err := archive.CountShared(ctx, backup, archive.Latest{TreeSize: p.Checkpoint.Size, Root: p.Checkpoint.Root}, archiveTree{a})
	if err != nil || shared == a.NextSeq() {
		return err
	}
	s.NewerEntries = a.NextSeq() - shared
	return eachStatus(a, func(id erasure.SubjectID, status erasure.Status) bool {
		s.erased[id] = status.Erased
		return true
	})
}

// archiveTree implements archive.HashReader.
type archiveTree struct{ *readonly.Archive }

func (t archiveTree) RootAt(size uint64) (merkle.Hash, error) {
	root, _, _, err := t.Consistency(size, size)
	return root, err
}

func (s *Survivors) examineKeyStore(ctx context.Context, store objstore.Store, ledgerID string) error {
	limited, cancel := dial.WithTimeout(ctx, survivorTimeout)
	defer cancel()
	owner, err := ownership.Read(limited, store)
	switch {
	case err == nil && owner.Ledger != ledgerID:
		return nil
	case err != nil && !errors.Is(err, ownership.ErrNoRecord): // a store of level 5 has none
		return err
	}
	s.hasCurrentKeys = err == nil && !owner.WithholdsValues

	keys, err := subject.OpenCopy(ctx, store)
	if err != nil {
		return err
	}
	s.HasKeyStore = keys.HasKeyring()
	if s.HasKeyStore {
		s.keyStore = keys
	}
	for id, generation := range keys.Erasures() {
		s.erased[id] = max(s.erased[id], generation)
	}
	return nil
}
