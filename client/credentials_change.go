package client

import (
	"errors"
	"fmt"
	"iter"
)

// A credential identifies what a client authenticates with. Another credential can have other prefixes, so
// a list that was sent for one cannot be compared with a proof that was made for the other.
type credential struct {
	accessKey string
	tls       *defaultTransport // nil if the TLS settings are fixed
}

func (d *dispatcher) currentCredential() credential {
	now := credential{accessKey: d.accessKey()}
	if d.renewal.transport != nil {
		now.tls = d.renewal.transport.currentTransport(false)
	}
	return now
}

// excuseIfReplaced returns the error of a read that began with a credential. If that has since been
// replaced, an invalid proof is inconclusive.
func (d *dispatcher) excuseIfReplaced(began credential, err error) error {
	if !errors.As(err, new(*ProofError)) || d.currentCredential() == began {
		return err
	}
	return fmt.Errorf("%w: the access key was replaced during the read, so its results may differ from their proofs; repeat it (%v)", ErrInconclusive, err)
}

// provenList is like listOf for a verified list.
func (c *Client) provenList(walk func(yield func(*Entry) bool) error) iter.Seq2[*Entry, error] {
	return listOf(func(yield func(*Entry) bool) error {
		began := c.currentCredential()
		err := c.history.walkOneHistory(walk, yield)
		return c.excuseIfReplaced(began, err)
	})
}
