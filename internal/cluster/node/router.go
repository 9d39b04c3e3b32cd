package node

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/regions"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier"
)

// frameRouter passes the Raft messages from peers to the core, and their requests to the
// responsible component. It runs on the raft loop and has no state of its own.
type frameRouter struct {
	opts            *Options
	metrics         *metrics
	status          *atomic.Pointer[raft.Status]
	detector        *membership.Detector
	tier            *tier.Daemon
	signer          *signer.Daemon
	failover        *failover.Agent
	regions         *regions.Monitor
	raft            *raftState
	clockSurveyor   *clockSurveyor
	memberDisks     *memberDisks
	forwarder       *forwarder
	forwardReceiver *forwardReceiver
	reads           *readIndexer
	roots           *rootAgreement
	confChanger     *confChanger
	peers           *peerTracker
	introducer      *introducer
	leaderStatus    *leaderStatusExchange
	tierMessenger   *tierMessenger
	sessions        *sessionExchange
	pulses          *failover.PulseTracker
	gate            *appendGate
}

// handleFrames processes the messages and requests from peers.
func (r *frameRouter) handleFrames(frames []frame) error {
	for i := range frames {
		f := &frames[i]
		r.detector.NoteContact(f.from)
		if f.message.Kind == 0 {
			if err := r.handleRequest(f.from, f.request); err != nil {
				r.metrics.badRequests.Inc()
				r.opts.Logger.Warn("dropped a malformed request from a peer", "from", f.from, "error", err)
			}
			continue
		}
		r.failover.ObserveMessage(&f.message)
		if f.message.Kind == raft.MsgReadIndex && r.failover.Unleased() {
			continue
		}
		if !r.gate.admits(&f.message) {
			continue
		}
		err := r.raft.core.Step(f.message)
		switch {
		case errors.Is(err, raft.ErrRejected):
			r.metrics.rejectedMessages.Inc()
		case err != nil:
			return err
		}
	}
	return nil
}

// handleRequest dispatches a request from a peer. An error means that the request is malformed.
func (r *frameRouter) handleRequest(from uint64, payload []byte) error {
	if len(payload) == 0 {
		return errMalformedRequest
	}
	switch requestKind(payload[0]) {
	case requestForward:
		return r.forwardReceiver.handleBatch(from, payload)
	case requestForwardResponses:
		return r.forwarder.handleResponses(from, payload)
	case requestIntroduce:
		return r.introducer.handleIntroduction(from, payload)
	case requestRejection:
		return r.introducer.handleRejection(from, payload)
	case requestChange:
		return r.confChanger.handleRequest(from, payload)
	case requestChangeResponse:
		return r.confChanger.handleResponse(from, payload)
	case requestRoots:
		return r.roots.handleReport(from, payload)
	case requestLeaderStatus:
		return r.leaderStatus.handleStatus(from, payload)
	case requestDiskReport:
		return r.memberDisks.handleReport(from, payload)
	case requestTier:
		return r.tierMessenger.handleRequest(from, payload)
	case requestTierResponse:
		return r.tier.ReceiveAnswer(payload)
	case requestPublished:
		return r.tierMessenger.handlePublished(from, payload)
	case requestSessions:
		return r.sessions.handleRequest(from, payload)
	case requestPulse:
		return handlePulse(r.pulses, from, payload)
	case requestClock:
		return r.clockSurveyor.handleMessage(from, payload)
	case requestCloseTime:
		return r.reads.handleCloseTime(from, payload)
	case requestReport:
		return r.peers.handleReport(from, payload)
	case regions.KindNote, regions.KindSurvey:
		return r.regions.HandleRequest(from, payload, r.status.Load())
	case requestRollback:
		return r.introducer.handleRollbackNotice(from, payload)
	}
	if kind := requestKind(payload[0]); (kind >= firstSigningRequest && kind <= lastSigningRequest) ||
		clock.IsFreshnessKind(payload[0]) || signer.IsKeyKind(payload[0]) {
		return r.signer.Deliver(from, payload)
	}
	return fmt.Errorf("%w: kind %d", errMalformedRequest, payload[0])
}
