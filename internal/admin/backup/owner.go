package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// These limits keep an owner record small.
const (
	maxMembers = 32
	maxMarks   = 64 // also of the homes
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
	stores := []objstore.Store{t.store}
	if hasKeys {
		if t.keys.openErr != nil {
			return t.keys.openErr
		}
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
		if isKnown := i == 0 && t.before != nil || i > 0 && t.keys.was.Format != 0 && t.keys.was.Place == t.keys.next.Place; !isKnown {
			if err := claims[i].rejectUnrecordedUse(ctx, from); err != nil {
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
	// A new place for the keys has no record, so only the backup's own one proves anything.
	if t.keys.isProven = claims[0].isProven; !t.keys.isProven {
		claims[0].next.UnprovenFrom = cmp.Or(claims[0].was.UnprovenFrom, t.publishedSize())
	}
	if !t.keys.isProven && from.Erased > t.publishedSize() { // a restore would carry it out, even if the keys are declined
		return t.keys.unprovenError("add an erasure")
	}
	if hasKeys {
		if was := &t.keys.was; !t.keys.isProven && was.Format != 0 && was.Place != t.keys.next.Place {
			return t.keys.unprovenError("move its subject keys")
		}
		if err := t.keys.checkDeletion(ctx); err != nil {
			return err
		}
	}
	for i := range claims {
		if err := claims[i].write(ctx); err != nil {
			return err
		}
	}
	return nil
}

// A claim is the owner record that a backup will write to one of its stores.
type claim struct {
	store      objstore.Store
	was, next  ownership.Record
	isInferred bool // the store has no record, and was describes the cluster of its publication
	isProven   bool // the cluster is no copy of the owner, so it may remove keys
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
		return c, otherUseError(store, c.was.Kind, c.was.Cluster)
	}
	return c, err
}

func otherUseError(store objstore.Store, kind ownership.Kind, cluster string) error {
	noun := kind.Noun()
	if kind == ownership.Archive {
		noun = "cold tier"
	}
	return fmt.Errorf("%s is the %s of cluster %.64s, or a copy of it; use a separate location for the backup", store.Name(), noun, cluster)
}

// rejectUnrecordedUse returns an error if a store without an owner record is a cold tier or a key store.
// Those get their record after the cluster's first start, and only from identity.LevelStores on.
func (c *claim) rejectUnrecordedUse(ctx context.Context, from *sourceInfo) error {
	if c.was.Cluster != "" {
		return nil
	}
	page, err := c.store.List(ctx, "keyring/", "", 1)
	switch name := absoluteName(c.store.Name()); {
	case err != nil:
		return err
	case len(page.Objects) > 0:
		return fmt.Errorf("%s is a key store; use a separate location for the backup", c.store.Name())
	case name == from.KeyStore:
		return otherUseError(c.store, ownership.Keys, from.Cluster)
	case name == from.Archive:
		return otherUseError(c.store, ownership.Archive, from.Cluster)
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
	c.isProven = takeOver || len(was.Marks) == 0 || haveCommonMark(from.Marks, was.Marks)
	archive := fmt.Sprintf("%.300s", from.Archive)
	c.recordMember(from, archive, isOther || takeOver, takeOver)
	formerArchive, hadArchive := was.Archives[from.NodeID]
	if others := slices.Sorted(maps.Values(was.Archives)); !hadArchive && !c.isProven && len(others) > 0 && !slices.Contains(others, archive) {
		formerArchive, hadArchive = others[0], true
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
	case !isOther && hadArchive && formerArchive != archive:
		return &HistoryError{fmt.Errorf("%s belongs to a cluster with the archive %s, so this one may be a copy of its disks", name, formerArchive)}
	case !isOther && !c.isProven && c.isElsewhere(from):
		return &HistoryError{fmt.Errorf("%s belongs to a cluster on another machine or in another directory, so this one may be a copy of its disks%.500s",
			name, strings.TrimSuffix("; "+from.NotOwner, "; "))}
	case was.KeepsFormer && !slices.Contains(from.Replaced, was.Previous): // only earlier versions set it
		return &HistoryError{fmt.Errorf("%s was taken from cluster %.64s without an operator's command", name, was.Previous)}
	}
	return nil
}

// isElsewhere reports whether the cluster of from runs in none of the owner's places. Earlier versions
// record and report only the place of the member that takes the backup.
func (c *claim) isElsewhere(from *sourceInfo) bool {
	if len(c.was.Homes) > 0 && len(from.Homes) > 0 {
		return !haveCommonMark(from.Homes, c.was.Homes)
	}
	former := c.was.Places[from.NodeID]
	return former != "" && from.Place != "" && former != from.Place
}

func haveCommonMark(a, b []ownership.Mark) bool {
	return slices.ContainsFunc(a, func(m ownership.Mark) bool { return slices.Contains(b, m) })
}

// withMarks returns the newest maxMarks of marks followed by added.
func withMarks(marks, added []ownership.Mark) []ownership.Mark {
	marks = slices.DeleteFunc(slices.Clone(marks), func(m ownership.Mark) bool { return slices.Contains(added, m) })
	marks = append(marks, added...)
	return marks[max(0, len(marks)-maxMarks):]
}

// recordMember adds to the next record what later backups are compared with.
func (c *claim) recordMember(from *sourceInfo, archive string, forgetMembers, forgetMarks bool) {
	was, next := &c.was, &c.next
	next.Archives, next.Places = map[uint64]string{}, map[uint64]ownership.Mark{}
	if !forgetMembers && max(len(was.Archives), len(was.Places)) < maxMembers {
		maps.Copy(next.Archives, was.Archives)
		maps.Copy(next.Places, was.Places)
	}
	if from.IsArchiveShared {
		next.Archives[from.NodeID] = archive
	}
	if from.Place != "" {
		next.Places[from.NodeID] = from.Place
	}
	if !forgetMembers {
		next.Homes = was.Homes
	}
	if next.Homes = withMarks(next.Homes, from.Homes); !forgetMarks {
		next.Marks = was.Marks
	}
	if c.isProven {
		next.Marks = withMarks(next.Marks, from.Marks)
	}
}

// write stores the record if it has changed.
func (c *claim) write(ctx context.Context) error {
	if !c.isInferred && c.was.Cluster == c.next.Cluster && c.was.KeepsFormer == c.next.KeepsFormer && c.was.IsReader == c.next.IsReader &&
		maps.Equal(c.was.Archives, c.next.Archives) && maps.Equal(c.was.Places, c.next.Places) &&
		slices.Equal(c.was.Marks, c.next.Marks) && slices.Equal(c.was.Homes, c.next.Homes) && c.was.UnprovenFrom == c.next.UnprovenFrom {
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
