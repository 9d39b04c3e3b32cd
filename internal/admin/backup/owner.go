package backup

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// A HistoryError reports a problem that Options.TakeOver overrides.
type HistoryError struct{ error }

func (e *HistoryError) Unwrap() error { return e.error }

// claimStores makes the snapshot's cluster the owner of the backup and, with hasKeys, of the place of
// its keys. It changes neither unless it may own both.
func (t *backupRun) claimStores(ctx context.Context, from *sourceInfo, hasKeys bool) error {
	if from.Cluster == "" {
		status, err := t.Client.Status(ctx)
		if err != nil {
			return fmt.Errorf("identify the node's cluster: %w", err)
		}
		from.Cluster = status.ClusterID
	}
	if err := t.checkNewLocations(from); err != nil {
		return err
	}
	stores := []objstore.Store{t.store}
	if hasKeys {
		if err := t.keys.checkPlace(ctx); err != nil {
			return err
		}
		stores = append(stores, t.keys.copy.Store())
	}
	claims := make([]claim, len(stores))
	for i, store := range stores {
		var err error
		if claims[i], err = readClaim(ctx, store, t.TakeOver); err != nil {
			return err
		}
		// The record of a place that the backup already uses may have been lost.
		if isKnown := (i == 0 && t.before != nil) || (i > 0 && t.keys.was.Format != 0 && t.keys.was.Place == t.keys.next.Place); !isKnown {
			if err := claims[i].rejectUnrecordedKeyStore(ctx); err != nil {
				return err
			}
		}
		if i == 0 && t.before != nil {
			claims[i].inferOwner(t.before)
		}
		// No flag may take the keys of another backup, whose ledger would receive this one's erasures.
		if owner, own := claims[i].was.Cluster, &claims[0].was; i > 0 && !slices.Contains(from.Replaced, owner) &&
			!slices.Contains([]string{"", from.Cluster, own.Cluster, own.Previous}, owner) {
			return fmt.Errorf("%s has the subject keys of a backup of cluster %.64s; give this backup's keys a location of their own", store.Name(), owner)
		}
		if err := claims[i].decide(from, t.TakeOver); err != nil {
			return err
		}
	}
	if hasKeys {
		if err := t.keys.checkDeletion(ctx); err != nil {
			return t.keys.leaveOut(err)
		}
	}
	for i := range claims {
		if err := claims[i].write(ctx); err != nil {
			return err
		}
	}
	return nil
}

// warnIfUnconditional tests a new location. Only backups that overlap need conditional puts.
func (t *backupRun) warnIfUnconditional(ctx context.Context) {
	if t.before != nil {
		return
	}
	content, _, err := objstore.ReadAll(ctx, t.store, objstore.LedgerName, objstore.MaxReplaceBytes)
	if err == nil && objstore.IgnoresConditions(ctx, t.store, objstore.LedgerName, content) {
		t.Warn(t.store.Name() + " lacks conditional puts (If-None-Match), so two backups at the same time can corrupt it")
	}
}

// A claim is the owner record that a backup will write to one of its stores.
type claim struct {
	store      objstore.Store
	was, next  ownership.Record
	isInferred bool // the store has no record, and was describes the cluster of its publication
}

// readClaim returns an error if store has another use than a backup's.
func readClaim(ctx context.Context, store objstore.Store, takeOver bool) (c claim, err error) {
	c.store = store
	err = new(objstore.Retry).Do(ctx, func(ctx context.Context) (err error) {
		c.was, err = ownership.Read(ctx, store)
		return err
	})
	switch {
	case vfs.IsCorrupt(err) && !takeOver:
		return c, &HistoryError{fmt.Errorf("%s/%s names no valid owner", store.Name(), objstore.OwnerName)}
	case vfs.IsCorrupt(err), errors.Is(err, ownership.ErrNoRecord):
		return c, nil
	case err == nil && c.was.Kind != ownership.Backup:
		return c, otherUseError(store.Name(), c.was.Kind, c.was.Cluster)
	}
	return c, err
}

func otherUseError(store string, kind ownership.Kind, cluster string) error {
	noun := kind.Noun()
	if kind == ownership.Archive {
		noun = "cold tier"
	}
	return fmt.Errorf("%s is the %s of cluster %.64s, or a copy of it; use a separate location for the backup", store, noun, cluster)
}

// rejectUnrecordedKeyStore returns an error if a store without an owner record is a key store. A key
// store gets its record after the cluster's first start, and only from feature level 6 on.
func (c *claim) rejectUnrecordedKeyStore(ctx context.Context) error {
	if c.was.Cluster != "" {
		return nil
	}

	page, err := c.store.List(ctx, "keyring/", "", 1)
	if err != nil {
		return err
	}
	if len(page.Objects) > 0 {
		return fmt.Errorf("%s is a key store; use a separate location for the backup", c.store.Name())
	}
	return nil
}

// absoluteName returns the name of a store, with an absolute path if it is a folder.
func absoluteName(name string) string {
	if dir, ok := strings.CutPrefix(name, "dir:"); ok {
		if dir, err := filepath.Abs(dir); err == nil {
			return "dir:" + dir
		}
	}
	return name
}

// inferOwner treats the cluster that published p as the owner of a backup that has no record.
func (c *claim) inferOwner(p *archive.Published) {
	signing, err := sign.Decode(p.State.Setting("signing"))
	if c.was.Cluster != "" || err != nil || signing == nil {
		return
	}
	c.was.Ledger, c.was.Cluster, c.isInferred = p.Identity.LedgerID, signing.Cluster, true
}

// decide sets the record with which the cluster of from owns the store, or returns the reason why it
// must not.
func (c *claim) decide(from *sourceInfo, takeOver bool) error {
	was, name := &c.was, c.store.Name()
	c.next = ownership.Record{Kind: ownership.Backup, Ledger: from.LedgerID, Cluster: from.Cluster, Previous: was.Previous, IsReader: from.IsReader}
	isOther := was.Cluster != from.Cluster
	if isOther {
		c.next.Previous = was.Cluster
	}
	switch {
	case was.Cluster != "" && was.Ledger != from.LedgerID:
		return fmt.Errorf("%s is the backup location of ledger %.64s, and not of ledger %.64s; use another location", name, was.Ledger, from.LedgerID)
	case was.Cluster == "", takeOver:
		return nil
	case isOther && !slices.Contains(from.Replaced, was.Cluster):
		return &HistoryError{fmt.Errorf("%s belongs to cluster %.64s, and this is cluster %.64s", name, was.Cluster, from.Cluster)}
	case isOther && from.NotOwner != "", from.IsReader && !was.IsReader: // a reader may have a backup of its own
		return &HistoryError{fmt.Errorf("%s belongs to cluster %.64s, and this cluster is not the only owner of its stores: %.500s", name, was.Cluster, from.NotOwner)}
	}
	return nil
}

// write stores the record if it has changed.
func (c *claim) write(ctx context.Context) error {
	if !c.isInferred && c.was.Cluster == c.next.Cluster && c.was.IsReader == c.next.IsReader {
		return nil
	}
	err := new(objstore.Retry).Do(ctx, func(ctx context.Context) error {
		_, err := ownership.Write(ctx, c.store, c.was, c.next)
		return err
	})
	if errors.Is(err, objstore.ErrChanged) {
		return retryError{err}
	}
	return err
}
