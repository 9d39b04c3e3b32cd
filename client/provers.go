package client

// provers are the components of a client that verify. Each holds only the components that it uses, which
// precede it here.
type provers struct {
	// What the client believes about the ledger.
	checkpoints checkpointAcceptor
	own         ownWrites
	records     recordReader
	inclusion   inclusionProver
	age         ageChecker
	values      valueChecker

	// Which proof a read uses.
	access  accessProver
	chooser proofChooser

	// The other kinds of proof.
	answers  answerProver
	states   stateProver
	binary   binaryProver
	segments segmentProver
	times    timeProver

	// The kinds of call.
	versions keyProver
	ranges   rangeProver
	indexes  indexProver
	feeds    feedProver
	writes   writeChecker
}

// connectProvers initializes c.provers.
func (c *Client) connectProvers() {
	limit := ageLimit{maxAge: c.opts.MaxAge, now: c.opts.Now}
	c.shared.notifier = &c.notifier

	c.checkpoints = checkpointAcceptor{
		trustedKeys: &c.trustedKeys, endpoints: &c.dispatcher, shared: &c.shared, isArchive: c.opts.Archive,
	}
	c.checkpoints.times.seen.Store(c.opts.RequireSignedTime)
	c.own = ownWrites{history: &c.history, verifiers: c.validVerifiers, hasKey: c.opts.Key != ""}
	c.records = recordReader{history: &c.history, shared: &c.shared, age: limit}
	c.inclusion = inclusionProver{checkpoints: &c.checkpoints, records: &c.records}
	c.age = ageChecker{ageLimit: limit, history: &c.history, shared: &c.shared, inclusion: &c.inclusion}
	c.values = valueChecker{checkpoints: &c.checkpoints, thresholds: c.opts.thresholds}

	c.access = accessProver{checkpoints: &c.checkpoints, shared: &c.shared}
	c.chooser = proofChooser{
		access: &c.access, keys: &c.trustedKeys, log: &c.answers.log, inclusionOnly: c.opts.InclusionOnly,
	}
	c.chooser.signedAnswers.Store(c.opts.SignedAnswers)

	c.answers = answerProver{
		checkpoints: &c.checkpoints, own: &c.own, access: &c.access, values: &c.values, age: limit,
	}
	c.states = stateProver{
		checkpoints: &c.checkpoints, own: &c.own, age: &c.age, records: &c.records, access: &c.access,
	}
	c.binary = binaryProver{answers: &c.answers, states: &c.states, own: &c.own}
	c.segments = segmentProver{
		checkpoints: &c.checkpoints, own: &c.own, age: &c.age, records: &c.records, thresholds: c.opts.thresholds,
	}
	c.times = timeProver{chooser: &c.chooser, answers: &c.answers, records: &c.records}

	c.versions = keyProver{
		chooser: &c.chooser, checkpoints: &c.checkpoints, own: &c.own, age: &c.age, values: &c.values,
		inclusion: &c.inclusion, binary: &c.binary, segments: &c.segments, times: &c.times,
	}
	c.ranges = rangeProver{
		chooser: &c.chooser, checkpoints: &c.checkpoints, values: &c.values, thresholds: c.opts.thresholds,
		answers: &c.answers, binary: &c.binary, segments: &c.segments, times: &c.times,
	}
	c.indexes = indexProver{
		chooser: &c.chooser, checkpoints: &c.checkpoints, age: &c.age, records: &c.records, values: &c.values,
		answers: &c.answers, states: &c.states, segments: &c.segments, times: &c.times,
	}
	c.feeds = feedProver{
		chooser: &c.chooser, checkpoints: &c.checkpoints, own: &c.own, age: &c.age, values: &c.values,
		answers: &c.answers, records: &c.records,
	}
	c.writes = writeChecker{
		via: c.direct(), chooser: &c.chooser, checkpoints: &c.checkpoints, own: &c.own, values: &c.values,
		inclusion: &c.inclusion, answers: &c.answers, states: &c.states, binary: &c.binary,
		versions: &c.versions, feeds: &c.feeds,
	}
}
