package regional

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

// interruptErasure injects a fault once the ledger has recorded an erasure, and before the request has
// destroyed the key. No client repeats the erasure, so only a background task can complete it.
func (l *subjectLoad) interruptErasure() {
	key := l.createKey(interruptedSubject)
	leader := l.awaitLeader()
	isPending := func(p *process) bool { return slices.Contains(p.Ledger().Erasure().Pending, key.Subject) }

	var hasReturned bool
	var eraseErr error
	l.call(leader, func(ctx context.Context, n *node.Node) error {
		_, err := n.Subjects().Erase(ctx, key.Subject)
		return err
	}, func(err error) { hasReturned, eraseErr = true, err })
	l.runUntil("the record of an erasure", func() bool { return hasReturned || isPending(leader) })
	if hasReturned {
		l.logf("the erasure has ended before the fault: %v", eraseErr)
		return
	}

	faults := []event{resumedAfterCrash, resumedAfterOutage}
	if l.size[l.home] > 1 {
		faults = append(faults, resumedByNewLeader, resumedByNewLeader)
	}
	fault := pick(l.rand, faults)
	l.logf("an erasure through %v is interrupted; expecting: %s", leader, fault)
	switch fault {
	case resumedAfterCrash:
		crash(l.running(func(p *process) bool { return p.region == l.home })...)
	case resumedByNewLeader:
		crash(leader)
	case resumedAfterOutage:
		l.isKeyStoreDown.Store(true)
	}
	l.runUntil("the end of the request", func() bool { return hasReturned })
	// The request's goroutine may have run before the fault.
	wasInterrupted := eraseErr != nil && l.hasKey(key)
	l.runFor(l.upTo(3 * time.Second))
	l.isKeyStoreDown.Store(false)
	for _, p := range l.all {
		if p.Node == nil && fault == resumedAfterCrash {
			p.start()
		}
	}

	l.runUntil("the completion of an interrupted erasure", func() bool {
		p := l.leader()
		if p == nil {
			return false
		}
		status, err := p.Ledger().SubjectStatus(key.Subject)
		return err == nil && status.IsErased(key) && !status.IsPending()
	})
	if l.hasKey(key) {
		l.must(fmt.Errorf("the erasure is recorded as complete, but the key store still has %v", key))
	}
	if wasInterrupted {
		l.count(fault)
	}
	l.settle()
}

// createKey writes a value of a subject until the write succeeds, and returns the ID of the subject's key.
func (l *subjectLoad) createKey(name string) erasure.KeyID {
	var envelope erasure.Envelope
	var isWriting, isWritten bool
	l.runUntil("a write with the subject "+name, func() bool {
		if p := l.leader(); p != nil && !isWriting && !isWritten {
			isWriting = true
			l.call(p, func(ctx context.Context, n *node.Node) (err error) {
				envelope, err = writeEncrypted(ctx, n, name)
				return err
			}, func(err error) { isWriting, isWritten = false, err == nil })
		}
		return isWritten
	})
	if !l.hasKey(envelope.Key) {
		l.must(fmt.Errorf("the key store lacks the key of an acknowledged value of %s", name))
	}
	return envelope.Key
}

func writeEncrypted(ctx context.Context, n *node.Node, name string) (erasure.Envelope, error) {
	key := []byte("secret/" + name)
	if _, err := n.Write(ctx, &ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: key, Value: key, Subject: name}}}); err != nil {
		return erasure.Envelope{}, err
	}
	entry, err := n.Ledger().Get(key, ledger.Selector{})
	if err != nil {
		return erasure.Envelope{}, err
	}
	envelope, _ := erasure.ParseEnvelope(entry.ContentType) // otherwise hasKey fails
	return envelope, nil
}

// hasKey reports whether the key store has a key, whether or not the machines can reach the store.
func (l *subjectLoad) hasKey(key erasure.KeyID) bool {
	keys, err := subject.OpenCopy(l.ctx, l.supervisor.keys.mem)
	l.must(err)
	return keys.Has(key)
}
