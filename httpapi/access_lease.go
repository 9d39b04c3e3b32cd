package httpapi

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"weak"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/httpserver"
)

// States of a lease.
const (
	leaseIdle    int32 = iota // no request holds the lease
	leaseHeld                 // an admitted request holds it
	leaseWatched              // the request has outlasted a scan, so the following scans check it
)

// A lease is an admitted request's permission to keep running. The leaseMonitor ends it when the
// caller loses access. Ending the lease cancels the request's context, interrupts a read of its
// body and stops its response. A lease belongs to a pooled call, and a short request changes only
// its atomic fields.
type lease struct {
	auth   *authorization
	listed bool // the monitor knows the lease; owned by the request
	state  atomic.Int32
	mu     sync.Mutex // held while the monitor checks the request

	leaseTerm
}

// leaseTerm is the part of a lease that is cleared after each request.
type leaseTerm struct {
	ended      atomic.Pointer[problem] // why the monitor ended the lease; nil if it has not
	reading    atomic.Bool             // the handler may be blocked in a read of the body
	responding atomic.Bool             // the status has been sent
	hasWaited  atomic.Bool             // see requestInfo.beginWait

	outlastsClose atomic.Bool // see requestInfo.outlastClose

	// Guarded by lease.mu.
	ctx      context.Context // nil until a handler needs it
	cancel   context.CancelCauseFunc
	verified *access.Table // the key table that last authorized the request
	until    time.Time     // when that result expires; zero for never
	overdue  int           // scans since the lease was ended
	aborted  bool          // the monitor has aborted the response
}

// err returns the reason why the lease was ended, or nil.
func (l *lease) err() error {
	if p := l.ended.Load(); p != nil {
		return p
	}
	return nil
}

// context returns a child of parent that is canceled when the lease is ended, with a *problem as
// the cause. It can be called from any goroutine of the request.
func (l *lease) context(parent context.Context) context.Context {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ctx == nil {
		l.ctx, l.cancel = context.WithCancelCause(parent)
		if err := l.err(); err != nil {
			l.cancel(err)
		}
	}
	return l.ctx
}

// outlastClose makes the following calls of context independent of the client.
func (l *lease) outlastClose() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.outlastsClose.Store(true)
	if l.ctx == nil {
		return
	}

	// The end of the lease must also reach the users of the former context.
	cancelFormer := l.cancel
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(l.ctx))
	l.ctx = ctx
	l.cancel = func(cause error) {
		cancelFormer(cause)
		cancel(cause)
	}
	if err := l.err(); err != nil {
		l.cancel(err)
	}
}

// release withdraws the request from the monitor, and waits for a check that is in progress.
func (l *lease) release() {
	if l.state.Swap(leaseIdle) == leaseWatched {
		l.mu.Lock()
		defer l.mu.Unlock()
	}
}

// reset prepares a released lease for the next request.
func (l *lease) reset() {
	if l.cancel != nil {
		l.cancel(nil)
	}
	l.leaseTerm = leaseTerm{}
}

// enforce ends the lease if the caller has lost access. The handler then has leaseGraceScans to
// send the reason, after which its response is aborted. Interruptions are repeated at every
// scan, because a handler may set new deadlines.
func (l *lease) enforce(view *keyView) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.state.Load() != leaseWatched {
		return
	}
	req := l.auth.req
	if l.ended.Load() == nil {
		err := l.verify(view)
		if err == nil {
			return
		}
		p := *problemOf(err, false, false)
		p.closeConn = true // net/http cannot reuse a connection after an interrupted read
		l.ended.Store(&p)
		if l.cancel != nil {
			l.cancel(&p)
		}
	} else {
		l.overdue++
		if l.overdue >= leaseGraceScans && l.responding.Load() {
			l.aborted = true
			abortResponse(req.conn)
		}
	}
	if l.reading.Load() {
		req.interruptRead()
	}
}

// watchClient makes a read that has waited notice when its client has gone. This is the only place
// that does so, for all routes. A read that ends before its second scan is never watched, and
// neither is a write, because nothing may cancel it.
func (l *lease) watchClient() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.state.Load() != leaseWatched {
		return
	}
	if req := l.auth.req; l.hasWaited.Load() && !req.route.writes {
		httpserver.WatchClient(req.conn, req.Request)
	}
}

// verify returns an error unless the keys in view give the caller the rights that it was admitted
// with.
func (l *lease) verify(view *keyView) error {
	keys, err := view.current, view.err
	if err != nil && l.auth.req.route.lastKeys != lastKeysNever && view.last.Protected() {
		keys, err = view.last, nil
	}
	if err != nil || (keys != nil && keys == l.verified && (l.until.IsZero() || view.now.Before(l.until))) {
		return err
	}
	if err := l.auth.checkSameRights(keys, view.now); err != nil || keys == nil {
		return err
	}
	l.verified, l.until = keys, nextExpiry(keys.Key(l.auth.principal.Name), view.now)
	return nil
}

// nextExpiry returns the first time after now at which k or one of its secrets expires, or the zero
// time.
func nextExpiry(k *access.Key, now time.Time) time.Time {
	next := k.Expires
	for _, s := range k.Secrets {
		if s.Expires.After(now) && (next.IsZero() || s.Expires.Before(next)) {
			next = s.Expires
		}
	}
	return next
}

// abortResponse makes pending and later writes to w fail. It can be called from any goroutine until
// the handler returns.
func abortResponse(w http.ResponseWriter) {
	if fast, ok := w.(interface{ Abort() }); ok {
		fast.Abort()
		return
	}
	_ = http.NewResponseController(w).SetWriteDeadline(time.Unix(1, 0))
}

const (
	// leaseScanInterval is the time between scans. A request stops sending data at most two scans
	// after this node learns that its caller has lost access.
	leaseScanInterval = 150 * time.Millisecond
	// leaseGraceScans is the number of further scans after which a blocked response is aborted.
	leaseGraceScans = 3
)

// leaseMonitor authorizes all running requests again at short intervals, whatever their route and
// wherever they are blocked. It also watches the clients of the reads that wait. Its timer runs
// only while there are requests. It is safe for concurrent use.
type leaseMonitor struct {
	backend func() *Backend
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
			l.watchClient()
		}
		return false
	})
}

// readKeys uses the current backend, because the keys of a replaced node no longer change.
func (m *leaseMonitor) readKeys() *keyView {
	b := m.backend()
	view := &keyView{now: b.Status.Clock().Now()}
	view.current, view.err = b.Keys.Access()
	if view.err != nil {
		view.last = b.Keys.LastAccess()
	}
	return view
}
