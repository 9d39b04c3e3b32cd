package httpapi

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"weak"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

const (
	// leaseScanInterval is the time between scans. A request stops sending data at most two scans
	// after this node learns that its caller has lost access.
	leaseScanInterval = 150 * time.Millisecond
	// leaseGraceScans is the number of further scans after which a blocked response is aborted.
	leaseGraceScans = 3
)

// leaseMonitor authorizes all running requests again at short intervals, whatever their route and
// wherever they are blocked. Its timer runs only while there are requests. It is safe for
// concurrent use.
type leaseMonitor struct {
	backend func() Backend
	armed   atomic.Bool // a scan is scheduled

	addedMu sync.Mutex
	added   []weak.Pointer[lease] // first used since the last scan

	scanMu sync.Mutex
	leases []weak.Pointer[lease] // weak, so that the pool of calls can shrink
}

// keyView is a node's knowledge of the access keys at one time.
type keyView struct {
	current *access.Table
	err     error         // why current is unknown
	last    *access.Table // the last known keys, if err is set
	now     time.Time
}

// hold starts monitoring the request that l belongs to.
func (m *leaseMonitor) hold(l *lease) {
	if !l.listed {
		l.listed = true
		m.addedMu.Lock()
		m.added = append(m.added, weak.Make(l))
		m.addedMu.Unlock()
	}
	l.state.Store(leaseHeld)
	m.scheduleScan()
}

func (m *leaseMonitor) scheduleScan() {
	if !m.armed.Load() && !m.armed.Swap(true) {
		time.AfterFunc(leaseScanInterval, m.scan)
	}
}

// scan checks the requests that were already running at the previous scan. The access keys that it
// reads are therefore at least as new as the keys with which those requests were admitted.
func (m *leaseMonitor) scan() {
	m.scanMu.Lock()
	defer m.scanMu.Unlock()
	m.armed.Store(false) // a request that this scan misses schedules the next one
	m.addedMu.Lock()
	m.leases, m.added = append(m.leases, m.added...), nil
	m.addedMu.Unlock()
	var view *keyView
	m.leases = slices.DeleteFunc(m.leases, func(p weak.Pointer[lease]) bool {
		l := p.Value()
		if l == nil || l.state.Load() == leaseIdle {
			return l == nil
		}
		m.scheduleScan()
		if !l.state.CompareAndSwap(leaseHeld, leaseWatched) {
			if view == nil {
				view = m.readKeys()
			}
			l.enforce(view)
		}
		return false
	})
}

// readKeys uses the current backend, because the keys of a replaced node no longer change.
func (m *leaseMonitor) readKeys() *keyView {
	b := m.backend()
	view := &keyView{now: b.Clock().Now()}
	if view.current, view.err = b.Access(); view.err != nil {
		view.last = LastAccess(b)
	}
	return view
}
