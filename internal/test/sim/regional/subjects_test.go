package regional

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

// A subjectLoad writes encrypted values and erases subjects. Production erases only erasedSubject
// and interruptedSubject, so all its other values must stay readable, whatever the second environment erases.
//
// The calls block, so each has a goroutine. It runs between the steps of the world unless the
// runtime preempts a step, so a seed with subjects may need several attempts to reproduce.
type subjectLoad struct {
	*operator
	secrets []secret
	// ordered has the subjects that the second environment may have erased as the key store's owner.
	ordered  map[string]bool
	inFlight int
	stopped  bool
}

// A secret is an acknowledged value of a subject that production never erases. The value is its key.
type secret struct {
	key, subject string
	cluster      string // a failover or a restore may lose the values of a former cluster
}

const (
	erasedSubject      = "leaver"
	interruptedSubject = "interrupted"
	subjectTimeout     = 3 * time.Second
)

func subjectNames() []string { return []string{erasedSubject, "alice", "bob", "carol"} }

// keyStoreOf returns a machine's access to the key store, or nil if the run has no subjects.
func (s *supervisor) keyStoreOf(p *process) *subject.Store {
	if s.keys == nil {
		return nil
	}
	master, err := subject.ParseMasterKeys([]byte(base64.StdEncoding.EncodeToString(make([]byte, 32))))
	s.w.must(err)
	return &subject.Store{Objects: newUplink(s.keys, p), Master: func() *subject.MasterKeys { return master }}
}

func startSubjects(o *operator) *subjectLoad {
	l := &subjectLoad{operator: o, ordered: map[string]bool{}}
	l.repeat(func() *process { return pick(l.rand, l.running(func(p *process) bool { return !p.isCopy })) })
	l.repeat(func() *process { return pick(l.rand, l.staging.machines) })
	return l
}

// repeat makes one call after another, each through the machine that choose returns.
func (l *subjectLoad) repeat(choose func() *process) {
	l.runAfter(l.upTo(time.Second), func() {
		next := func(error) { l.repeat(choose) }
		switch p, name := choose(), pick(l.rand, subjectNames()); {
		case l.stopped:
		case p == nil || p.Node == nil:
			next(nil)
		case (p.isStaging || name == erasedSubject) && l.rand.IntN(2) == 0:
			l.erase(p, name, next)
		default:
			l.write(p, name, next)
		}
	})
}

func (l *subjectLoad) write(p *process, name string, done func(error)) {
	key, cluster := fmt.Sprintf("secret/%d/%d", p.machine, l.now), p.ClusterID()
	l.call(p, func(ctx context.Context, n *node.Node) error {
		_, err := n.Write(ctx, &ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: []byte(key), Value: []byte(key), Subject: name}}})
		return err
	}, func(err error) {
		if err == nil && !p.isStaging && name != erasedSubject {
			l.secrets = append(l.secrets, secret{key, name, cluster})
		}
		done(err)
	})
}

func (l *subjectLoad) erase(p *process, name string, done func(error)) {
	wasAbsent := l.staging.wasAbsent.Load()
	l.call(p, func(ctx context.Context, n *node.Node) error {
		id, _, err := n.Subjects().Identify(ctx, name)
		if err != nil {
			return err
		}
		_, err = n.Subjects().Erase(ctx, id)
		return err
	}, func(err error) {
		if p.isStaging && (wasAbsent || l.staging.wasAbsent.Load()) {
			l.ordered[name] = true
		}
		switch l.logf("%v erases %s: %v", p, name, err); {
		case p.isStaging && errors.As(err, new(*subject.StoreError)):
			l.count(stagingErasure)
		case !p.isStaging && err == nil:
			l.count(erased)
		}
		done(err)
	})
}

// call runs work on a goroutine, and passes its result to done at a later step.
func (l *subjectLoad) call(p *process, work func(context.Context, *node.Node) error, done func(error)) {
	n, result := p.Node, make(chan error, 1)
	l.inFlight++
	l.clients.Go(func() {
		ctx, cancel := context.WithTimeout(l.ctx, subjectTimeout)
		defer cancel()
		result <- work(ctx, n)
	})
	var poll func()
	poll = func() {
		select {
		case err := <-result:
			l.inFlight--
			done(err)
		default:
			p.woken = true
			l.runAfter(l.step, poll)
		}
	}
	l.runAfter(l.step, poll)
}

// check checks that production can create a key, and reads every value with keys from the store.
// l may be nil.
func (l *subjectLoad) check() {
	if l == nil {
		return
	}
	l.stopped = true
	l.runUntil("the calls with subjects", func() bool { return l.inFlight == 0 })
	p := l.awaitLeader()
	l.write(p, "newcomer", func(err error) {
		if err != nil {
			l.failf("%v cannot create a subject: %w", p, err)
		}
	})
	l.runUntil("a write with a subject", func() bool { return l.inFlight == 0 })
	p.Subjects().ForgetAll()
	for _, s := range l.secrets {
		e, err := p.Ledger().Get([]byte(s.key), ledger.Selector{})
		if s.cluster != l.cluster && errors.As(err, new(*ledger.NotFoundError)) {
			continue
		}
		var plain subject.Plaintext
		if err == nil {
			envelope, _ := erasure.ParseEnvelope(e.ContentType) // otherwise it has no key
			reader := p.Subjects().NewReader(true)
			plain, err = reader.Decrypt(l.ctx, e.Key, &envelope, e.Value)
		}
		// A restore or a failover obeys the erasures of the key store's last owner, whichever that was.
		// The key is missing until a background task has recorded that erasure.
		missing, isMissing := errors.AsType[*subject.MissingKeyError](err)
		isErased := errors.Is(err, subject.ErrErased) || (isMissing && missing.IsDestroyed)
		if isErased && l.ordered[s.subject] && p.ClusterID() != p.LedgerID() {
			continue
		}
		if err != nil || string(plain.Value) != s.key {
			l.must(fmt.Errorf("%v reads %q from %s: %v", p, plain.Value, s.key, err))
		}
		l.count(decrypted)
	}
}
