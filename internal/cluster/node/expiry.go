package node

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/retention"
	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// ExpirySchedule returns the state of expiry as this node has applied it.
func (n *Node) ExpirySchedule() retention.Schedule {
	clock := n.Clock()
	return retention.Schedule{
		Retention:  n.ledger.Erasure().Retention,
		Now:        clock.Now(),
		LedgerTime: clock.Newest,
		ClusterID:  n.ClusterID(),
		LedgerID:   n.LedgerID(),
	}
}

// pauseExpiryForTakeover pauses expiry if another copy of the ledger owns the key store. That copy may
// have holds that this one lacks, even with the same cluster ID, as after a rollback of this node's disk.
func (n *Node) pauseExpiryForTakeover(ctx context.Context) error {
	status := n.expiryStatus()
	if status == nil || status.IsPaused || n.owners.keys == nil {
		return nil
	}
	err := n.owners.keys.Check(ctx)
	if !errors.As(err, new(*ownership.Error)) {
		return err
	}
	return n.subjects.PauseExpiry(ctx)
}

// expiryCounts remembers the numbers of tenants in the node's status, because counting visits them all.
type expiryCounts struct {
	mu                     sync.Mutex
	basis                  expiryBasis
	tenants, overdue, late int
	holds                  map[erasure.SubjectID]bool // of tenants, as counted
}

// An expiryBasis identifies what expiryCounts depends on, apart from the holds.
type expiryBasis struct {
	tableRevision uint64
	cuts          int
	minute        int64
	isStalled     bool
}

// expiryStatus describes whether values expire on time. It returns nil if no tenant has a retention.
func (n *Node) expiryStatus() *nodeapi.ExpiryStatus {
	table := n.ledger.Access()
	if !table.HasTenants() {
		return nil
	}
	schedule := n.ExpirySchedule()
	basis := expiryBasis{
		tableRevision: table.Revision(),
		cuts:          len(schedule.Cuts),
		minute:        schedule.Now.Truncate(time.Minute).Unix(),
		isStalled:     !schedule.StalledUntil().IsZero(),
	}
	counts := &n.expiryCounts
	counts.mu.Lock()
	defer counts.mu.Unlock()
	if counts.basis != basis || !maps.Equal(counts.holds, schedule.Holds) {
		counts.holds = schedule.Holds
		counts.basis = basis
		counts.tenants, counts.overdue, counts.late = 0, 0, 0
		for name, r := range table.Retentions() {
			counts.tenants++
			if schedule.IsOverdue(r) {
				counts.overdue++
			}
			if schedule.IsLate(name, r) {
				counts.late++
			}
		}
	}
	if counts.tenants == 0 {
		return nil
	}
	return &nodeapi.ExpiryStatus{
		Tenants:      counts.tenants,
		Overdue:      counts.overdue,
		Late:         counts.late,
		IsPaused:     schedule.IsPaused(),
		StalledUntil: schedule.StalledUntil(),
	}
}

func (n *Node) registerExpiryMetrics() {
	gauge := n.metrics.set.GaugeFunc
	gauge("scribe_expiry_overdue_tenants",
		"Tenants whose expiry is over three days late, or stalled by a wrong clock.", func() float64 {
			if status := n.expiryStatus(); status != nil {
				return float64(status.Overdue)
			}
			return 0
		})
	gauge("scribe_expiry_late_tenants", "Tenants with values that are readable past their date, and not held.", func() float64 {
		if status := n.expiryStatus(); status != nil {
			return float64(status.Late)
		}
		return 0
	})
	gauge("scribe_expiry_paused", "1 while expiry waits for an admin after a restore, a recovery, a failover or a takeover.", func() float64 {
		if status := n.expiryStatus(); status != nil && status.IsPaused {
			return 1
		}
		return 0
	})
}
