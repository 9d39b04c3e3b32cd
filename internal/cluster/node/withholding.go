package node

import (
	"fmt"

	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
	"github.com/scribe-ledger/scribe/internal/storage/keybackup"
)

// A backup has the keys of the people who were erased after it was taken. A ledger that was restored with
// those keys therefore decrypts no value until an operator has made the mark checklist.ErasuresDone.
//
// Two records state this. The restore leaves a file in each directory that it fills, which takes effect from
// the first start. The checklist then carries the state to the members that join, and through a recovery.
// An embedded ledger has only the file. The owner records of the stores repeat the state for a further
// restore, which finds the backup's keys in the key store.

// WithholdsValues reports whether the node withholds the values that have a subject. It never blocks.
func (n *Node) WithholdsValues() bool {
	if file := n.withheld.Load(); file != nil {
		return !n.isObsolete(file)
	}
	return n.ledger.Checklist().WithholdsValues()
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
