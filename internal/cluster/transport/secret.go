package transport

import (
	"crypto/tls"
	"net"
)

// A SecretHandler is a Handler that also receives secrets. With any other Handler, a secret closes
// its connection.
type SecretHandler interface {
	ReceiveSecret(from uint64, payload []byte)
}

// MaxSecretBytes bounds the payload of a secret.
const MaxSecretBytes = 4 << 10

// SendSecret queues a payload that only the peer may read, and takes ownership of it. The payload
// is sent only on a mutual TLS connection whose peer passed VerifyPeer. Otherwise it is dropped and
// counted, even if the connection was replaced while it was queued. A false result means that the
// payload will not be sent.
func (t *Transport) SendSecret(to uint64, payload []byte) bool {
	p := t.peerTable()[to]
	if p == nil {
		t.metrics.noPeer[0].Add(1)
		return false
	}
	s := p.stream(Messages)
	s.mu.Lock()
	fit := s.link != nil && s.link.mutual && len(payload) <= MaxSecretBytes
	s.mu.Unlock()
	if !fit {
		s.countDropped(dropPlain, 1)
		return false
	}
	return s.send(item{kind: kindSecret, size: len(payload) + frameHeader, payload: payload})
}

// dropUnsafeSecrets removes the secrets from a batch if the connection does not use mutual TLS.
func (s *stream) dropUnsafeSecrets(batch []item, l *link) []item {
	if l.mutual {
		return batch
	}
	kept := batch[:0]
	for i := range batch {
		if batch[i].kind == kindSecret {
			s.queue.done(batch[i : i+1])
			s.countDropped(dropPlain, 1)
			continue
		}
		kept = append(kept, batch[i])
	}
	clear(batch[len(kept):])
	return kept
}

// isMutualTLS reports whether both sides presented a certificate and the peer's certificate passed
// VerifyPeer.
func (t *Transport) isMutualTLS(conn net.Conn) bool {
	secure, ok := conn.(*tls.Conn)
	// Without Options.TLS, Dial and Secure ensure that this node presented a certificate.
	shown := t.o.TLS == nil || t.o.TLS.ClientAuth == tls.RequireAndVerifyClientCert
	return ok && shown && t.o.VerifyPeer != nil && len(secure.ConnectionState().PeerCertificates) > 0
}
