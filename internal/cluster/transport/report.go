package transport

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/logflow"
)

// reportEnd counts and, if noteworthy, logs the reason that the connection is closing. Only the
// first call has an effect.
func (in *inbound) reportEnd(err error) {
	if in.reported {
		return
	}
	in.reported = true
	t, from := in.t, in.from
	t.metrics.badFrame(err)
	log := t.inboundLog.Logger().With("addr", in.conn.RemoteAddr())
	if from.from != 0 {
		log = log.With("peer", from.from)
	}
	var no *rejectedError
	var bad *frameError
	switch {
	case errors.As(err, &no) && no.isQuery:
		log.Debug("answered identity query from a bootstrapping node", "reason", no.text)
	case errors.As(err, &no):
		t.metrics.countRejection(no)
		if t.unknownLog.allow("refused " + strconv.FormatUint(from.from, 10) + hostOf(in.conn.RemoteAddr()) +
			logflow.Truncate(no.text, 1<<10)) {
			msg := "rejected a peer"
			if no.byPeer {
				msg = "inbound peer rejected this node"
			}
			log.Warn(msg, "reason", no.text)
		}
	case errors.As(err, &bad) && bad.reason != badTruncated:
		if t.unknownLog.allow("bad frame " + strconv.FormatUint(from.from, 10) + string(bad.reason)) {
			log.Warn("closed peer connection after an invalid frame", "class", from.class.String(), "err", err)
		}
	default:
		log.Debug("peer connection closed", "class", from.class.String(), "err", err)
	}
}

// describeClose adds context to the error that closed a connection.
func describeClose(err error, idle time.Duration) error {
	switch {
	case isTimeout(err):
		return fmt.Errorf("nothing received for %v: %w", idle, err)
	case errors.Is(err, io.EOF):
		return fmt.Errorf("the peer closed the connection: %w", err)
	}
	return err
}

func isTimeout(err error) bool {
	var timeout net.Error
	return errors.As(err, &timeout) && timeout.Timeout()
}

func isClosed(err error) bool {
	return errors.Is(err, net.ErrClosed) || errors.Is(err, io.ErrClosedPipe)
}

// hostOf returns addr without its port, which differs for each connection.
func hostOf(addr net.Addr) string {
	h, _, err := net.SplitHostPort(addr.String())
	if err != nil {
		return addr.String()
	}
	return h
}
