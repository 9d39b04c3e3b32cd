package raft

import "math/rand/v2"

// A Core is the Raft state machine of one node. It is not safe for concurrent use.
type Core struct {
	cfg Config
	rng *rand.Rand
	log *raftLog
	configHistory

	term, vote uint64
	votedFor   ballot // recipient of the vote, if it was granted since the last restart
	role       Role
	leader     uint64
	// hasLeaderResigned indicates that the leader has asked for a pre-vote since its last message
	// as the leader.
	hasLeaderResigned bool

	votes    map[uint64]bool // replies to this node's campaign in this term; nil unless it can still win
	preVotes map[uint64]bool // PreCandidate only
	elapsed  int             // ticks since the last leader contact, vote or (on a leader) heartbeat round
	timeout  int             // randomized election timeout, in ticks

	// voteTicks is how long this term's vote has taken to become durable. It returns to 0 when a
	// leader is known or this node's election timer expires.
	voteTicks int
	// responders holds the nodes that have replied to a vote or pre-vote since the last campaign.
	responders map[uint64]bool

	// The fields from peers through isTransfereeReady are used only by a leader.
	peers           []*peer       // other members, and removed members still being notified; sorted by ID
	regions         []*region     // remote regions that contain peers
	termStartIndex  uint64        // index of the first entry of this leader's term
	round           uint64        // latest heartbeat round started
	confirmed       uint64        // latest heartbeat round acknowledged by a quorum
	confirmer       uint64        // peer whose reply alone has confirmed a round most recently, or 0
	reads           []readRequest // reads awaiting confirmation, ordered by round
	transferee      uint64        // target of the leadership transfer in progress, or 0
	transferElapsed int           // ticks since the transfer started, or since isTransfereeReady was set
	// isRoundDispatched indicates that the latest round's heartbeats have left in a Ready. They may
	// already be answered, so later reads must not join that round.
	isRoundDispatched bool
	// isTransfereeReady indicates that the transferee has all entries and has responded during the
	// transfer, so it is expected to campaign.
	isTransfereeReady bool

	upstream upstream
	relay    relaySet

	forwarded      []readBatch // reads forwarded to the leader and awaiting a response
	forwardedCount int         // total number of reads in forwarded
	// readToken identifies the latest batch. It starts at a random value so that replies from
	// before a restart do not match a new batch.
	readToken uint64

	snapshot        Snapshot // latest durable snapshot, which is offered to lagging peers
	offeredBy       uint64   // sender and position of the latest snapshot offer
	offeredAt       Position
	offer           *Offer    // pending for the next Ready
	withdrawn       bool      // pending for the next Ready
	install         *Snapshot // pending for the next Ready
	installKeepsLog bool
	installing      int // number of Installs not yet reported as persisted

	readyNumber    uint64         // number of the latest Ready
	persisted      uint64         // number of the latest Ready reported as persisted
	writes         []pendingWrite // dispatched writes that are not yet durable, oldest first
	dispatchedHard HardState      // as last returned in a Ready
	durableHard    HardState      // as last reported persisted
	dispatchedSoft SoftState
	messages       []Message
	afterSync      []Message
	readStates     []ReadState

	fault error // permanent failure: the log was unreadable or the caller violated the contract
}

// New creates a Core from durable state: the hard state, the state machine's snapshot and the log.
// The state machine must contain exactly the snapshot, because committed entries after it are
// dispatched again. New returns ErrInvalidState if the three are inconsistent, and passes on errors
// from the LogReader.
func New(cfg Config, hs HardState, snap Snapshot, log LogReader) (*Core, error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	if err := snap.Members.Validate(); err != nil {
		return nil, err
	}
	l, err := newLog(log, hs, snap)
	if err != nil {
		return nil, err
	}
	c := &Core{
		cfg:            cfg,
		rng:            rand.New(rand.NewPCG(cfg.Seed, cfg.ID)),
		log:            l,
		snapshot:       snap,
		term:           hs.Term,
		vote:           hs.Vote,
		dispatchedHard: hs,
		durableHard:    hs,
	}
	if err := c.loadConfigs(snap, log); err != nil {
		return nil, err
	}
	c.dispatchedSoft = c.softState()
	c.readToken = c.rng.Uint64()
	c.randomizeTimeout()
	return c, nil
}

// Tick advances the logical clock by one tick. As with Ready, any error is permanent.
func (c *Core) Tick() error {
	if c.fault != nil {
		return c.fault
	}
	c.tickElection()
	c.tickReads()
	c.tickUpstream()
	c.relay.tick(c.cfg.ElectionTicks)
	switch {
	case c.role == Leader:
		c.fault = c.tickLeader()
	case !c.canCampaign():
		// Forget a silent leader, as a voter would.
		if c.leader != 0 && c.elapsed >= c.upstream.scaleTimeout(c.timeout) {
			c.becomeFollower(c.term, 0)
		}
	case c.members.SoleVoter(c.cfg.ID): // no other voter to wait for
		if c.role == Follower {
			c.fault = c.campaign(false)
		}
	case c.elapsed >= c.timeout+c.slowVoteAllowance():
		c.fault = c.preCampaign()
	}
	return c.fault
}

// newMessage returns a message from this node in the current term.
func (c *Core) newMessage(kind MessageKind, to uint64) Message {
	return Message{
		Kind: kind, ClusterID: c.cfg.ClusterID, From: c.cfg.ID, To: to, Instance: c.cfg.Instance, Term: c.term,
	}
}
