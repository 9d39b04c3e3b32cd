package mutations

// discoveries are those of nodes that find each other: 108 to 110.
func discoveries() []Mutation {
	const unseen = "its clusters have lists; package discovery has a simulation of its own"
	tests := []string{"./internal/cluster/discovery"}
	return []Mutation{
		{Bug: 108, Name: "silent-seeds-ignored", What: "nodes found a ledger while enough others are silent to have one",
			Edits: []Edit{{File: "internal/cluster/discovery/obstacle.go", Old: `len(silent) >= candidates[0].Expect`, New: `len(silent) < 0`}},
			Tests: tests, Unseen: unseen},
		{Bug: 108, Name: "founds-without-listening", What: "a node founds before it can have heard the others",
			Edits: []Edit{{File: "internal/cluster/discovery/obstacle.go", Old: `now < listenFor ||`, New: ``}},
			Tests: tests, Unseen: unseen},
		{Bug: 108, Name: "ledger-forgotten", What: "a node founds a ledger once the one that it has met is silent",
			Edits: []Edit{{File: "internal/cluster/discovery/decide.go", Old: `return step, c.self.Seen != ""`, New: `return step, first != nil`}},
			Tests: tests, Unseen: unseen},
		{Bug: 108, Name: "draft-not-confirmed", What: "a proposer goes by answers from before its draft",
			Edits: []Edit{{File: "internal/cluster/discovery/decide.go", Old: `t.asked <= c.drafted`, New: `t.asked < 0`}},
			Tests: tests, Unseen: unseen},
		{Bug: 108, Name: "spent-ticket-promises", What: "a node takes a proposal that others have given up",
			Edits: []Edit{{File: "internal/cluster/discovery/decide.go", Old: `c.self.Instance, c.self.Ticket}`, New: `c.self.Instance, own.Ticket}`}},
			Tests: tests, Unseen: unseen},
		{Bug: 108, Name: "promise-given-up-early", What: "a promise is given up while another founder may still make it",
			Edits: []Edit{{File: "internal/cluster/discovery/decide.go", Old: `card.Ticket > f.Ticket`, New: `card.Ticket >= f.Ticket`}},
			Tests: tests, Unseen: unseen},
		{Bug: 108, Name: "begins-without-all-promises", What: "a cluster begins while a founder is free to found another",
			Edits: []Edit{{File: "internal/cluster/discovery/decide.go", Old: `if step.Begin {`, New: `if len(step.Waits) < 2 {`}},
			Tests: tests, Unseen: unseen},
		{Bug: 108, Name: "empty-dns-founds", What: "an empty answer of DNS passes for no other nodes",
			Edits: []Edit{{File: "internal/cluster/discovery/obstacle.go", Old: `c.listing.Blind, `, New: ``}},
			Tests: tests, Unseen: unseen},
		{Bug: 109, Name: "void-promise-kept", What: "a node waits for a founder that has gone elsewhere",
			Edits: []Edit{{File: "internal/cluster/discovery/decide.go", Old: `void = true`, New: `void = false`}},
			Tests: tests, Unseen: unseen},
		{Bug: 109, Name: "strangers-awaited", What: "forged datagrams hold a founding up",
			Edits: []Edit{{File: "internal/cluster/discovery/obstacle.go", Old: `t.proven && !t.tried()`, New: `!t.tried()`}},
			Tests: tests, Unseen: unseen},
		{Bug: 110, Name: "old-beacon-believed", What: "a datagram from before the start counts",
			Edits: []Edit{{File: "internal/cluster/discovery/beacons.go", Old: `case !fresh:`, New: `case false:`}},
			Tests: tests, Unseen: unseen},
		{Bug: 110, Name: "evicted-beacon-believed", What: "a datagram counts again once its sender is forgotten",
			Edits: []Edit{{File: "internal/cluster/discovery/beacons.go", Old: `b.own.life = b.draw()`, New: ``}},
			Tests: tests, Unseen: unseen},
		{Bug: 110, Name: "any-tag-believed", What: "a datagram with another secret counts",
			Edits: []Edit{{File: "internal/cluster/discovery/datagram.go", Old: `hmac.Equal(got, want)`, New: `len(got) == len(want)`}},
			Tests: tests, Unseen: unseen},
	}
}
