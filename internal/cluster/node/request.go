package node

import (
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/internal/cluster/forward"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/tier"
)

// A request travels between nodes beside the raft messages (Network.SendRequest). All numbers are big-endian; the first
// byte is the kind. Nothing depends on an answer: whoever waits for one has a deadline.
type requestKind uint8

const (
	requestForward               = requestKind(forward.KindBatch)
	requestAnswers               = requestKind(forward.KindAnswers)
	requestIntroduce requestKind = 3 // who the sender is, for the leader (introduce.go)
	requestStranger  requestKind = 4 // that it is not who the cluster knows
	requestChange                = requestKind(membership.KindChange)
	requestChanged               = requestKind(forward.KindChanged)
	requestRoots     requestKind = 7 // what a replica has built, for the leader (agree.go)
	requestOutlook   requestKind = 8 // how the members are, from the leader (outlook.go)
	requestSpace     requestKind = 9 // how a member's disk is, for the leader (memberspace.go)
	requestTier                  = requestKind(tier.KindRequest)
	requestTiered                = requestKind(tier.KindAnswer)
	requestPublished             = requestKind(tier.KindPublished)
	requestPutBack   requestKind = 13 // that it has lost entries, from the leader (putback.go)
	firstSigning                 = requestKind(signer.KindAsk)
	lastSigning                  = requestKind(signer.KindDemand)
	requestClock     requestKind = 20 // what a member's wall clock shows (clocksurvey.go)
	requestReport                = requestKind(membership.KindReport)
)

var errRequest = errors.New("node: malformed request")

// reader takes fields off the front of a request.
type reader struct{ wire.Decoder }

func newReader(b []byte) reader { return reader{wire.NewDecoder(b)} }

// end says whether the request was well-formed and is used up.
func (r *reader) end(kind requestKind) error {
	if !r.Done() {
		return fmt.Errorf("%w: kind %d", errRequest, kind)
	}
	return nil
}
