package node

import (
	"context"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
	"github.com/scribe-ledger/scribe/internal/cluster/keystore"
	"github.com/scribe-ledger/scribe/internal/storage/keybackup"
	"github.com/scribe-ledger/scribe/internal/storage/ownership"
)

// A ledger that has gone back in time may lack an erasure. If its keys may be older than that erasure too,
// it decrypts no value until an operator has made the mark checklist.ErasuresDone.
//
// The node decides that at its first start, from three records: the file with which a restore marks the
// keys of a backup, the checklist that the ledger has inherited, and the owner records of the stores. The new
// checklist then carries the state to the members that join, and the owner records to a further restore.

// inspectKeysTimeout limits how long a store that is down delays the first start.
const inspectKeysTimeout = 10 * time.Second

// inspectKeys implements datadir.Options.InspectKeys.
func (o *Options) inspectKeys(ledgerID string) checklist.KeyAge {
	if o.KeyStore == nil {
		return checklist.KeysUnknown
	}

	ctx := context.Background()
	if !o.Manual {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, inspectKeysTimeout)
		defer cancel()
	}

	in := keystore.Inspection{Store: o.KeyStore.Objects, LedgerID: ledgerID,
		IsInDataDir: o.hasKeysInDataDir(), HasStagedKeys: keybackup.IsStaged(o.FS, o.Dir)}
	if o.Tier != nil {
		in.Archives = append(in.Archives, o.Tier.Store)
	}
	if o.RestoreSource != nil {
		in.Archives = append(in.Archives, o.RestoreSource)
	}

	age, err := keystore.Inspect(ctx, in)
	if err != nil {
		o.Logger.Warn("cannot tell whether the key store has the latest erasures", "error", err)
	}
	return age
}

// WithholdsValues reports whether the node withholds the values that have a subject. It never blocks.
func (n *Node) WithholdsValues() bool {
	list, _ := n.currentChecklist()
	return list.WithholdsValues() || n.hasBackupKeys()
}

// withholdForAddedKeys implements subject.Options.BeforeRestore. The added keys come from a backup, so
// they may be those of a person whose erasure the ledger has lost.
func (n *Node) withholdForAddedKeys(ctx context.Context) error {
	list, isRecorded := n.currentChecklist()
	if !list.MayLackErasures() || list.WithholdsValues() {
		return nil
	}
	return n.addMark(ctx, checklist.Change{List: *list, Begins: !isRecorded}, checklist.KeysRestored)
}

// missesErasures implements ownership.Host.MissesErasures. An outage counts before its first erasure,
// because the cluster may be lost right after it has acknowledged that erasure.
func (n *Node) missesErasures() bool {
	if n.owners.keys == nil {
		return false
	}
	isDown := ownership.IsStoreFailure(n.owners.keys.State().Err)
	hasFailedErasure := len(n.ledger.Erasure().Pending) > 0 && n.subjects.RecentFailure() != nil
	return isDown || hasFailedErasure
}

// hasBackupKeys reports whether the restore's file is present and still counts.
func (n *Node) hasBackupKeys() bool {
	file := n.withheld.Load()
	return file != nil && !n.isObsolete(file)
}

// isObsolete reports whether the log has the mark that ends the effect of file, which may be nil.
func (n *Node) isObsolete(file *keybackup.Withheld) bool {
	list := n.ledger.Checklist()
	return file != nil && list.HasMark(checklist.ErasuresDone) && list.Cluster != file.InheritedList
}

// loadWithheldFile must run before the node serves.
func (n *Node) loadWithheldFile() error {
	file, err := keybackup.ReadWithheld(n.opts.FS, n.opts.Dir)
	if err != nil {
		return fmt.Errorf("read the file %s: %w", keybackup.WithheldName, err)
	}
	if file != nil {
		n.opts.Logger.Warn("values with a subject are withheld, because the backup lacks later erasures; " +
			"run scribe erase --replay with the newest list, or scribe disaster done erasures")
	}
	n.withheld.Store(file)
	return nil
}

// removeWithheldFile does nothing if the directory lacks the file.
func (n *Node) removeWithheldFile() error {
	if n.withheld.Load() == nil {
		return nil
	}
	if err := keybackup.RemoveWithheld(n.opts.FS, n.opts.Dir); err != nil {
		return fmt.Errorf("remove the file %s: %w", keybackup.WithheldName, err)
	}
	n.withheld.Store(nil)
	return nil
}
