package keystore

import (
	"context"
	"log/slog"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// A Host is the node that a Maintainer works for. The fields without a comment are those of node.Options.
type Host struct {
	NodeID              uint64
	ClusterID, LedgerID string
	FS                  vfs.FS
	Dir                 string
	KeyStore            *subject.Store
	Heartbeat           time.Duration
	Now                 func() time.Time
	Logger              *slog.Logger

	// Owner and ArchiveOwner are nil for a store that no other cluster can reach. Archive is the latter's store.
	Owner, ArchiveOwner *ownership.Keeper
	Archive             objstore.Store

	Ledger       func() *ledger.Ledger // not called by New
	Status       func() *raft.Status
	IsSilent     func(member uint64) bool
	Query        func(ctx context.Context, member uint64, query string) ([]byte, error) // see Maintainer.ServeQuery
	CountFailure func()                                                                 // of a background task

	Sleep func(time.Duration) (isRunning bool) // not used by tasks
}

// A Maintainer has the tasks of one member. It is safe for concurrent use.
type Maintainer struct {
	Keys  *subject.Keys // nil without a key store
	Tasks Tasks
	Jobs  condition.Jobs // the outcomes of the repeated tasks

	host     *Host
	checker  *keyStoreChecker
	holders  *keyStoreHolders
	restorer *keyRestorer
	eraser   *eraser
}

// New creates the keys of subjects, and completes o with the options that concern the store.
func New(host *Host, o subject.Options) *Maintainer {
	m := &Maintainer{host: host, checker: &keyStoreChecker{host: host}}
	if host.KeyStore != nil {
		o.Store, o.CheckStore, o.CheckRotation, o.CheckLoss = *host.KeyStore, m.checkStore, m.checker.checkRotation, m.checkLoss
		o.Now = host.Now
		o.CheckWrite, o.CheckDestroy = host.checkKeyWrite, host.checkKeyDestroy
		if host.Owner != nil {
			o.Owner = keyStoreOwner{host, host.Owner}
		}
		m.Keys = subject.New(o)
	}
	m.checker.keys = m.Keys
	m.holders = &keyStoreHolders{host: host, keys: m.Keys, wakeup: make(chan struct{}, 1), found: map[uint64]keyStoreAccess{}}
	m.restorer = newKeyRestorer(host, m.Keys)
	m.eraser = &eraser{host: host, keys: m.Keys, holders: m.holders}
	m.Tasks = m.newTasks()
	return m
}

// Restoring returns nil if the node is not waiting for the keys of a backup. Otherwise it returns a channel that
// is closed, by Tasks.Restore, once they are in the store or the node has stopped waiting.
func (m *Maintainer) Restoring() <-chan struct{} {
	if m.restorer.isSettled() {
		return nil
	}
	return m.restorer.settled
}

// KeyServiceWarning reports that the key service has not delivered the master keys, or is zero.
func (m *Maintainer) KeyServiceWarning() condition.Report {
	if err := m.Keys.KeyServiceProblem(); err != nil {
		return condition.Report{Code: condition.MasterKeyUnavailable, Message: err.Error()}
	}
	return condition.Report{}
}

// Warnings returns the reasons why values with a subject cannot be read, written or erased. Some may be zero.
func (m *Maintainer) Warnings(isReady bool) []condition.Report {
	return append([]condition.Report{m.host.ownerWarning(), m.restorer.warning()}, m.eraser.warnings(isReady)...)
}

// checkStore implements subject.Options.CheckStore.
func (m *Maintainer) checkStore(ctx context.Context) error {
	// The probe comes first, because its error names the members whose settings differ.
	if err := m.checker.checkShared(ctx); err != nil {
		return err
	}

	hasRecordedKeyring := m.host.Ledger().Erasure().Revision > 0
	if hasRecordedKeyring {
		return nil // The leader recognizes that keyring, even without an owner record.
	}
	return m.host.awaitOwnerRecord(ctx)
}

// checkLoss implements subject.Options.CheckLoss. One member's wrong settings must not make the
// cluster give up a store that the others still use.
func (m *Maintainer) checkLoss(ctx context.Context, isWholeStore bool) error {
	if !isWholeStore {
		return nil
	}
	if err := m.holders.checkNoHolder(ctx); err != nil {
		return err
	}
	if err := m.checker.probe(ctx, m.host.Status().Members.Members, false); err != nil {
		return &subject.StoreError{Store: m.host.KeyStore.Objects.Name(), Err: err}
	}
	return nil
}

// Scrub reads every key that a value needs. It returns a finding if any cannot be read.
func (m *Maintainer) Scrub(ctx context.Context) []nodeapi.ScrubFinding {
	switch {
	case m.host.Ledger().Erasure().Revision == 0:
		return nil
	case m.Keys == nil:
		return []nodeapi.ScrubFinding{{File: "key store", Reason: "this node cannot check it: " + noMasterKey}}
	}
	missing, err := m.Keys.FindMissing(ctx, subject.Reading)
	reason := missing.Problem()
	if err != nil {
		reason = "the keys of subjects cannot be checked: " + err.Error()
	} else if reason == "" {
		return nil
	}
	return []nodeapi.ScrubFinding{{File: m.host.KeyStore.Objects.Name(), Reason: reason}}
}
