package signer

import (
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/sign"
)

// maxInbox limits the messages queued for Step. Excess messages are dropped; senders retry.
const maxInbox = 256

// An envelope is a message or a private key received from another member.
type envelope struct {
	message
	from  uint64
	key   *sign.Key               // set for KindSecret
	fetch *keyMessage             // set for KindKeyRequest and KindSealedKey
	time  *clock.FreshnessMessage // if set, message is unused
}

// inbox queues messages for Step.
type inbox struct {
	mu    sync.Mutex
	queue []envelope
}

func (b *inbox) add(m envelope) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.queue) < maxInbox {
		b.queue = append(b.queue, m)
	}
}

func (b *inbox) drain() []envelope {
	b.mu.Lock()
	defer b.mu.Unlock()
	all := b.queue
	b.queue = nil
	return all
}

// Deliver queues a message that another member sent with Host.Send. The raft loop calls it. It
// returns an error if the message is malformed.
func (d *Daemon) Deliver(from uint64, payload []byte) (err error) {
	m := envelope{from: from}
	switch {
	case len(payload) > 0 && clock.IsFreshnessKind(payload[0]):
		m.time, err = clock.ParseFreshnessMessage(payload)
	case len(payload) > 0 && IsKeyKind(payload[0]):
		if m.fetch, err = parseKeyMessage(payload); err == nil {
			m.kind = m.fetch.kind
		}
	default:
		m.message, err = parseMessage(payload)
	}
	if err != nil {
		return err
	}
	d.inbox.add(m)
	d.Wake()
	return nil
}

// DeliverSecret queues a key that another member sent with Host.SendSecret. The caller must have
// checked that the sender is authenticated and the connection encrypted.
func (d *Daemon) DeliverSecret(from uint64, payload []byte) error {
	if len(payload) == 0 || payload[0] != KindSecret {
		return errMessage
	}
	key, err := sign.ParseKey(string(payload[1:]))
	if err != nil {
		return err
	}
	d.inbox.add(envelope{message: message{kind: KindSecret}, from: from, key: key})
	d.Wake()
	return nil
}

// handleMessage dispatches m by kind.
func (d *Daemon) handleMessage(m *envelope, now time.Time) {
	if m.time != nil {
		d.handleFreshness(m.from, m.time)
		return
	}
	switch m.kind {
	case KindAsk:
		if m.term >= d.rootRequest.term {
			d.rootRequest = *m
		}
	case KindRoot:
		d.handleRoot(m, now)
	case KindOrder:
		d.signFor(m, now)
	case KindNote:
		d.handleNote(m)
	case KindDemand:
		d.waiters.addDemand(m.size, now.Add(d.opts.Timeout))
	case KindSecret:
		d.handleKey(m.from, m.key, sourceOther)
	case KindKeyRequest:
		d.handleKeyRequest(m.from, m.fetch, now)
	case KindSealedKey:
		d.handleSealedKey(m.from, m.fetch.sealed)
	}
}
