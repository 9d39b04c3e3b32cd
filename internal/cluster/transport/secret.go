package transport

import (
	"crypto/tls"
	"net"
)

// SecretHandler is a Handler that takes secrets, too. Who takes none ends the connection on which one comes.
type SecretHandler interface {
	ReceiveSecret(from uint64, payload []byte)
}

// MaxSecretBytes bounds the payload of a secret.
const MaxSecretBytes = 4 << 10

// levelSecrets is the Options.Level from which on a peer takes secrets.
const levelSecrets = 3

// SendSecret queues what nobody but the peer may read. It goes out only on a connection on which both sides have shown their
// certificates, and VerifyPeer has agreed to the peer's. On any other it is dropped and counted, also when that took the place of a good
// one while the secret waited. False means that it was not and will not be sent. It belongs to the transport from now on.
func (t *Transport) SendSecret(to uint64, payload []byte) bool {
	p := t.table()[to]
	if p == nil {
		t.metrics.noPeer[0].Add(1)
		return false
	}
	s := p.stream(Messages)
	s.mu.Lock()
	fit := s.link != nil && s.link.mutual && p.level.Load() > levelSecrets && len(payload) <= MaxSecretBytes
	s.mu.Unlock()
	if !fit {
		s.drop(dropPlain, 1)
		return false
	}
	return s.send(item{kind: kindSecret, size: len(payload) + frameHeader, payload: payload})
}

// permitted drops the secrets from a batch that is about to go out on a connection which is not for them.
func (s *stream) permitted(batch []item, l *link) []item {
	if l.mutual {
		return batch
	}
	kept := batch[:0]
	for i := range batch {
		if batch[i].kind == kindSecret {
			s.queue.done(batch[i : i+1])
			s.drop(dropPlain, 1)
			continue
		}
		kept = append(kept, batch[i])
	}
	clear(batch[len(kept):])
	return kept
}

// mutual says whether both sides of a connection have shown a certificate, and VerifyPeer has agreed to that of the other one.
func (t *Transport) mutual(conn net.Conn) bool {
	secure, ok := conn.(*tls.Conn)
	shown := t.o.TLS == nil || t.o.TLS.ClientAuth == tls.RequireAndVerifyClientCert // else Dial and Secure see to it
	return ok && shown && t.o.VerifyPeer != nil && len(secure.ConnectionState().PeerCertificates) > 0
}
