package bootstrap

import "fmt"

// Evidence is what a node with a new data directory knows about existing ledgers.
type Evidence struct {
	// Member is a node that already belongs to a cluster: a seed, an initial member, or a node that
	// contacted this one. It is the zero value if none has responded.
	Member Member
	// Store describes the node's object store. It is the zero value if there is none.
	Store Store
	// Restores indicates that the operator asked to restore the ledger in Store.
	Restores bool
}

// A Member is a node that belongs to a cluster.
type Member struct {
	NodeID   uint64
	RaftAddr string
	Cluster  string
}

// Store is the result of inspecting an object store.
type Store struct {
	Name string
	// Problem is why the store could not be inspected. It may then hold anything.
	Problem string
	// InUse indicates that a ledger has claimed the store. Ledger is its ID, if that is readable.
	InUse  bool
	Ledger string
	// Published indicates that the store has a state from which the ledger can be restored.
	Published bool
	// WasInUse indicates that an earlier inspection by this process found the store in use.
	WasInUse bool
}

// An Action is what a node with a new data directory may do.
type Action uint8

const (
	// WaitForStore means that the store must be readable before anything is decided.
	WaitForStore Action = iota
	// WaitForRestore means that the store holds a ledger, none of whose members responds.
	WaitForRestore
	// Join means that a cluster exists. The node may only join it.
	Join
	// Proceed means that the node may take part in a bootstrap.
	Proceed
)

// A Verdict is an Action and, unless that is Proceed, its cause and remedy.
type Verdict struct {
	Action Action
	Reason string
}

// Evaluate decides whether a new data directory may take part in a bootstrap. Every bootstrap
// method must pass this check before the node records an agreement or writes to the store. A
// running member takes precedence over a restore, which would lose the entries that are not
// published.
func Evaluate(e Evidence) Verdict {
	s := e.Store
	switch {
	case e.Member.Cluster != "":
		at := ""
		if e.Member.RaftAddr != "" { // the failover calls of older versions carry no address
			at = " at " + e.Member.RaftAddr
		}
		return Verdict{Join, fmt.Sprintf("its data directory is new, and node %d%s already belongs to cluster %s",
			e.Member.NodeID, at, e.Member.Cluster)}
	case s.Problem != "" && e.Restores:
		return Verdict{WaitForStore, fmt.Sprintf("cannot restore from %s yet: %s", s.Name, s.Problem)}
	case s.Problem != "":
		return Verdict{WaitForStore, fmt.Sprintf("no ledger is created until %s is known to hold none: %s; "+
			"repair the store or its settings", s.Name, s.Problem)}
	case e.Restores && !s.Published:
		return Verdict{WaitForStore, fmt.Sprintf("cannot restore from %s: nothing is published there; "+
			"specify the bucket and prefix of a ledger", s.Name)}
	case s.InUse && !e.Restores:
		return Verdict{WaitForRestore, s.describeLedger()}
	case s.WasInUse && !s.InUse:
		return Verdict{WaitForStore, fmt.Sprintf("no ledger is created, because %s held one and is now empty or missing; "+
			"mount it again, or restart this node if the store was emptied on purpose", s.Name)}
	}
	return Verdict{Action: Proceed}
}

// describeLedger lists the remedies for a store that holds a ledger, the lossless one first.
func (s Store) describeLedger() string {
	ledger, restore := "a ledger", "start the nodes with --restore-from and a backup, because nothing is published in the store"
	if s.Ledger != "" {
		ledger = "ledger " + s.Ledger
	}
	if s.Published {
		restore = "restore the published entries: start the nodes with --restore-from " + s.Name
	}
	return fmt.Sprintf("the data directory is new, but %s holds %s, so no empty ledger is created. If a member "+
		"still has its data, mount its disk and start it. Only if all have lost their data, %s. "+
		"A separate ledger needs its own store", s.Name, ledger, restore)
}
