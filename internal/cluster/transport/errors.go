package transport

import (
	"errors"
	"fmt"
)

var (
	// ErrClosed indicates that the transport has been closed.
	ErrClosed = errors.New("transport: closed")
	// errReplaced ends a connection whose sender has opened a newer one.
	errReplaced = errors.New("replaced by a newer connection")
)

// A badReason is the metric label for an invalid frame.
type badReason string

const (
	badHeader    badReason = "header"  // header checksum mismatch
	badPayload   badReason = "payload" // payload checksum mismatch
	badChunk     badReason = "chunk"   // it cannot be decompressed
	badNumber    badReason = "number"  // replayed or skipped
	badKind      badReason = "kind"    // unknown, or not allowed in this class
	badLength    badReason = "length"  // exceeds the limit for its kind
	badTruncated badReason = "half"    // the connection closed mid-frame
	badMessage   badReason = "message" // not a Raft message
	badSender    badReason = "sender"  // a Raft message with the wrong sender, recipient or cluster
)

var badReasons = [...]badReason{
	badHeader, badPayload, badNumber, badKind, badLength, badTruncated, badMessage, badSender, badChunk,
}

// A frameError describes an invalid frame, which closes its connection.
type frameError struct {
	reason badReason
	text   string
	cause  error
}

func (e *frameError) Error() string {
	if e.cause != nil {
		return "bad frame: " + e.text + ": " + e.cause.Error()
	}
	return "bad frame: " + e.text
}

func (e *frameError) Unwrap() error { return e.cause }

func badFrame(reason badReason, format string, args ...any) *frameError {
	return &frameError{reason: reason, text: fmt.Sprintf(format, args...)}
}

// A verdictCode is a node's decision on a hello. Its values are part of the wire format.
type verdictCode uint8

const (
	accepted        verdictCode = 0
	rejectedMagic   verdictCode = 1 // wrong protocol or unreadable hello; no reply is sent
	rejectedVersion verdictCode = 2
	rejectedCluster verdictCode = 3
	rejectedTo      verdictCode = 4
	rejectedOwnID   verdictCode = 5
	rejectedAdmit   verdictCode = 6
	rejectedCert    verdictCode = 7
	rejectedFull    verdictCode = 8
	rejectedTLS     verdictCode = 9 // the TLS handshake failed, so no reply is possible
	rejectedSlow    verdictCode = 10
	// rejectedBootstrap is the verdict of a node that has not joined a cluster yet (see Lobby).
	rejectedBootstrap verdictCode = 11
	// rejectedCopy means that the sender's ID and instance are connected from another address.
	rejectedCopy verdictCode = 12

	lastVerdict = rejectedCopy
)

// String returns the verdict's metric label.
func (r verdictCode) String() string {
	switch r {
	case accepted:
		return "accepted"
	case rejectedMagic:
		return "hello"
	case rejectedVersion:
		return "version"
	case rejectedCluster:
		return "cluster"
	case rejectedTo:
		return "to"
	case rejectedOwnID:
		return "own_id"
	case rejectedAdmit:
		return "not_admitted"
	case rejectedCert:
		return "certificate"
	case rejectedFull:
		return "connections"
	case rejectedTLS:
		return "tls"
	case rejectedSlow:
		return "slow"
	case rejectedBootstrap:
		return "founding"
	case rejectedCopy:
		return "copy"
	}
	return fmt.Sprintf("refusal(%d)", uint8(r))
}

// A rejectedError reports a rejected handshake. If byPeer is set, the peer rejected it. Otherwise
// this node did.
type rejectedError struct {
	reason  verdictCode
	text    string
	byPeer  bool
	isQuery bool // the peer was a bootstrapping node (see Lobby) that only wanted the reply
}

func (e *rejectedError) Error() string {
	if e.byPeer {
		return "rejected this node: " + e.text
	}
	return e.text
}

func newRejection(reason verdictCode, format string, args ...any) *rejectedError {
	return &rejectedError{reason: reason, text: fmt.Sprintf(format, args...)}
}

// asRejection returns the rejection in an error from Options.Secure or Options.Dial, or nil.
func asRejection(err error) *rejectedError {
	var below interface {
		Refused() (reason string, byPeer bool)
	}
	if !errors.As(err, &below) {
		return nil
	}
	text, byPeer := below.Refused()
	return &rejectedError{reason: rejectedTLS, text: text, byPeer: byPeer}
}
