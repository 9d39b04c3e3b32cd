package signer

import (
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/sign"
)

// maxMail bounds the messages that wait for Step. What comes beyond is dropped, and sent again.
const maxMail = 256

// mail is a message, or a private key, from another member.
type mail struct {
	message
	from uint64
	key  *sign.Key               // of KindSecret
	time *clock.FreshnessMessage // in place of message
}

// inbox is what waits for Step.
type inbox struct {
	mu   sync.Mutex
	mail []mail
}

func (b *inbox) add(m mail) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.mail) < maxMail {
		b.mail = append(b.mail, m)
	}
}

func (b *inbox) takeAll() []mail {
	b.mu.Lock()
	defer b.mu.Unlock()
	all := b.mail
	b.mail = nil
	return all
}

// Take takes a message that another member has sent with Host.Send. For the raft loop. An error says that it is malformed.
func (d *Daemon) Take(from uint64, payload []byte) (err error) {
	m := mail{from: from}
	if len(payload) > 0 && clock.IsFreshnessKind(payload[0]) {
		m.time, err = clock.ParseFreshnessMessage(payload)
	} else {
		m.message, err = parseMessage(payload)
	}
	if err == nil {
		d.inbox.add(m)
		d.Wake()
	}
	return err
}

// TakeSecret takes what another member has sent with Host.SendSecret. Whoever calls it has made sure of the member, and that nobody
// could read along.
func (d *Daemon) TakeSecret(from uint64, payload []byte) error {
	if len(payload) == 0 || payload[0] != KindSecret {
		return errMessage
	}
	key, err := sign.ParseKey(string(payload[1:]))
	if err == nil {
		d.inbox.add(mail{message: message{kind: KindSecret}, from: from, key: key})
		d.Wake()
	}
	return err
}

// handle acts on a message.
func (d *Daemon) handle(m *mail, now time.Time) {
	if m.time != nil {
		d.takeTime(m.from, m.time)
		return
	}
	switch m.kind {
	case KindAsk:
		if m.term >= d.asked.term {
			d.asked = *m
		}
	case KindRoot:
		d.takeRoot(m, now)
	case KindOrder:
		d.signFor(m, now)
	case KindNote:
		d.takeNote(m)
	case KindDemand:
		d.waiting.demand(m.size, now.Add(d.opts.Patience))
	case KindSecret:
		d.takeKey(m.from, m.key)
	}
}
