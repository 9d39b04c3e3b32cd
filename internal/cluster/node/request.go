package node

import (
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/tier"
)

// A requestKind is the first byte of a request. Requests travel between nodes alongside the Raft
// messages (see Network.SendRequest), and all their numbers are big-endian. A lost response blocks
// nothing, because every waiter has a deadline.
type requestKind uint8

const (
	requestForward          requestKind = 1 // forwardBatch, to the leader
	requestForwardResponses requestKind = 2 // a list of forwardResponse, from the leader
	requestIntroduce        requestKind = 3 // introduction, to the leader
	requestRejection        requestKind = 4 // why the leader rejects the recipient
	requestChange                       = requestKind(membership.KindChange)
	requestChangeResponse   requestKind = 6 // changeResponse, from the leader
	requestRoots            requestKind = 7 // rootReport, to the leader
	requestLeaderStatus     requestKind = 8 // leaderStatus, from the leader
	requestDiskReport       requestKind = 9 // diskReport, to the leader
	requestTier                         = requestKind(tier.KindRequest)
	requestTierResponse                 = requestKind(tier.KindAnswer)
	requestPublished                    = requestKind(tier.KindPublished)
	requestRollback         requestKind = 13 // rollbackNotice, from the leader
	firstSigningRequest                 = requestKind(signer.KindAsk)
	lastSigningRequest                  = requestKind(signer.KindDemand)
	requestClock            requestKind = 20 // clockMessage
	requestReport                       = requestKind(membership.KindReport)
	requestQuery            requestKind = 32 // see queryExchange
	requestQueryResult      requestKind = 33
	requestSessions         requestKind = 40 // see sessionExchange
	requestPulse            requestKind = 41 // see failover.PulseTracker
	requestCloseTime        requestKind = 42 // closeTimeMessage
)

var errMalformedRequest = errors.New("node: malformed request")

// A requestReader decodes the fields of a request in order.
type requestReader struct{ wire.Decoder }

func newRequestReader(b []byte) requestReader { return requestReader{wire.NewDecoder(b)} }

// end returns an error unless the request was well-formed and has been read completely.
func (r *requestReader) end(kind requestKind) error {
	if !r.Done() {
		return fmt.Errorf("%w: kind %d", errMalformedRequest, kind)
	}
	return nil
}
