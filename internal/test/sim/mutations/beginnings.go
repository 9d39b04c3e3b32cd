package mutations

// foundings are those of new directories that become a cluster: 68.
func foundings() []Mutation {
	return []Mutation{
		{Bug: 68, Name: "silent-is-empty", What: "a founder that does not answer is taken to be empty",
			Edits: []Edit{{File: "internal/cluster/bootstrap/decide.go", In: "func (p Plan) agree(",
				Old: "case !ok, a.Cluster != p.ID(),", New: "case !ok:\n		case a.Cluster != p.ID(),"}},
			Tests: []string{"./internal/cluster/bootstrap"}},
		{Bug: 68, Name: "member-is-empty", What: "a node that belongs to a cluster is taken to be empty",
			Edits: []Edit{{File: "internal/cluster/bootstrap/decide.go", In: "func (p Plan) agree(",
				Old: "return Step{Member: f.NodeID}", New: "instances[i] = a.Instance"}},
			Tests: []string{"./internal/cluster/bootstrap"}},
		{Bug: 68, Name: "agreement-of-others", What: "a founder takes over an agreement that names another directory under its id",
			Edits: []Edit{{File: "internal/cluster/bootstrap/decide.go", In: "func (p Plan) agree(",
				Old: "case a.Agreed[own] == s.Instance:", New: "case a.Agreed[own] > 0:"}},
			Tests: []string{"./internal/cluster/bootstrap"}},
		{Bug: 68, Name: "begins-unheard", What: "a founder begins before the others have recorded the agreement",
			Edits: []Edit{{File: "internal/cluster/bootstrap/decide.go", In: "func (p Plan) begin(",
				Old: "case !slices.Equal(a.Agreed, s.Agreed):", New: "case slices.Equal(a.Agreed, []uint64{0}):"}},
			Tests: []string{"./internal/cluster/bootstrap"}},
		{Bug: 68, Name: "minority-begins", What: "a cluster begins though most of the directories that agreed are gone",
			Edits: []Edit{{File: "internal/cluster/bootstrap/decide.go", In: "func (p Plan) begin(",
				Old: "len(p.Founders)-len(replaced) < len(p.Founders)/2+1", New: "len(replaced) == len(p.Founders)"}},
			Tests: []string{"./internal/cluster/bootstrap"}},
		{Bug: 68, Name: "agreement-in-memory", What: "a founder says that it has agreed, and has not recorded it",
			Edits: []Edit{{File: "internal/cluster/bootstrap/directory.go", In: "func (d *Directory) Next(",
				Old: "if err := WriteRecord(d.fsys, d.dir, d.plan, agreed); err != nil {\n		return Step{}, err\n	}\n", New: ""}},
			Tests: []string{"./internal/cluster/bootstrap"}},
		{Bug: 68, Name: "founder-unnamed", What: "a founder is another one after each start",
			Edits: []Edit{{File: "internal/cluster/bootstrap/directory.go", In: "func OpenDirectory(",
				Old: "return d, WriteRecord(fsys, dir, p, d.state)", New: "return d, nil"}},
			Tests: []string{"./internal/cluster/bootstrap"}},
		{Bug: 68, Name: "callers-unheard", What: "a directory founds a cluster alone, though a member of one looks for its node",
			Edits: []Edit{{File: "cmd/scribe-node/found.go", In: "func (f *founder) next(",
				Old: "if _, founder := f.asking[id]; a.Member && !founder && !agreed {", New: "if _, founder := f.asking[id]; a.Member && founder && !agreed {"}},
			Tests: []string{"./cmd/scribe-node"}, Unseen: "its founders ask in their own way"},
	}
}

// levels are those of members that run different versions: 69.
func levels() []Mutation {
	const old = "its older programs read what the new ones write"
	return []Mutation{
		{Bug: 69, Name: "unmarked", What: "the log holds something new before IDENTITY says so",
			Edits: []Edit{{File: "internal/cluster/node/writer.go", In: "func (n *Node) persist(",
				Old: "err := n.markEntries(w.entries)", New: "var err error"}},
			Tests: []string{"./internal/cluster/node"}, Unseen: old},
		{Bug: 69, Name: "level-of-some", What: "the cluster speaks a level as soon as one member has told it",
			Edits: []Edit{{File: "internal/cluster/membership/upgrade.go", In: "func (l Levels) Understood(",
				Old: "least = min(least, level)", New: "least = max(least, level)"}},
			Tests: []string{"./internal/cluster/node"}, Unseen: old},
		{Bug: 69, Name: "older-is-told", What: "a member is told that it was put back, though its program cannot read that",
			Edits: []Edit{{File: "internal/cluster/node/putback.go", In: "func (n *Node) hearsPutBack(",
				Old: "return level > 0", New: "return level < 1000"}},
			Tests: []string{"./internal/cluster/node"}, Unseen: old},
		{Bug: 69, Name: "older-is-dialled", What: "appends wait for a connection that an older peer does not take",
			Edits: []Edit{{File: "internal/cluster/transport/peer.go", In: "func (p *peer) takes(",
				Old: "return c != Entries || p.level.Load() >= levelEntries+1", New: "return c > 0"}},
			Tests: []string{"./internal/cluster/transport"}, Unseen: old},
	}
}

// recoveries are those of clusters that are made out of what is left of one: 70.
func recoveries() []Mutation {
	const unseen = "nobody recovers a cluster in it"
	return []Mutation{
		{Bug: 70, Name: "old-cluster-goes-on", What: "a survivor that is left alone stays in the cluster of those who are lost",
			Edits: []Edit{{File: "internal/cluster/recovery/plan.go", In: "func planAlone(",
				Old: "ClusterID: fresh.String(),", New: "ClusterID: s.Identity.ClusterID,"}},
			Tests: []string{"./internal/cluster/recovery"}, Unseen: unseen},
		{Bug: 70, Name: "lost-are-no-strangers", What: "who was lost is not recorded as removed, and comes back as it was",
			Edits: []Edit{{File: "raft/forced.go", In: "func (m Membership) Alone(",
				Old: "m.removedOnTheWayTo(next)", New: "slices.Clone(m.Removed)"}},
			Tests: []string{"./raft"}, Unseen: unseen},
		{Bug: 70, Name: "term-used-again", What: "the entry of a recovery stands in a term that somebody may have led",
			Edits: []Edit{{File: "internal/cluster/recovery/plan.go", In: "func planAlone(",
				Old: "Term: s.Term + 1,", New: "Term: s.Term,"}},
			Tests: []string{"./internal/cluster/recovery"}, Unseen: unseen},
		{Bug: 70, Name: "recovered-twice", What: "a recovery that was cut short behind its entry is begun again",
			Edits: []Edit{{File: "internal/cluster/identity/recovered.go", In: "func (r *Record) FinishRecovery(",
				Old: "err != nil || term != e.Term {", New: "err != nil || term > 0 {"}},
			Tests: []string{"./internal/cluster/identity"}, Unseen: unseen},
		{Bug: 70, Name: "minority-moves", What: "a list of new addresses may leave out a majority",
			Edits: []Edit{{File: "internal/cluster/recovery/plan.go", In: "func planMove(",
				Old: "if s.Members.Tally(votes) != raft.VoteWon {", New: "if len(votes) == 0 {"}},
			Tests: []string{"./internal/cluster/recovery"}, Unseen: unseen},
		{Bug: 70, Name: "archive-left-behind", What: "a recovered cluster takes its own archive for another's",
			Edits: []Edit{{File: "internal/cluster/node/tier.go", In: "func (n *Node) inherits(",
				Old: "slices.Contains(n.identity.Former(), now.Owner.Cluster)", New: "slices.Contains(n.identity.Former()[:0], now.Owner.Cluster)"}},
			Tests: []string{"./internal/cluster/node"}, Unseen: unseen},
	}
}

// narrowLinks are those of large messages on links that take long for them: 71.
func narrowLinks() []Mutation {
	const unseen = "it has a network of its own"
	return []Mutation{
		{Bug: 71, Name: "one-connection", What: "heartbeats wait behind appends",
			Edits: []Edit{{File: "internal/cluster/transport/transport.go", In: "func (t *Transport) Send(",
				Old: "if m.Kind.CarriesEntries() {", New: "if m.Kind == 0 {"}},
			Tests: []string{"./internal/cluster/transport"}, Unseen: unseen},
		{Bug: 71, Name: "whole-frames-live", What: "only a whole frame shows a reader that its sender lives",
			Edits: []Edit{{File: "internal/cluster/transport/inbound.go", In: "func (in *inbound) read(",
				Old: "if within && time.Since(shown)", New: "if !within && time.Since(shown)"}},
			Tests: []string{"./internal/cluster/transport"}, Unseen: unseen},
		{Bug: 71, Name: "moving-untold", What: "raft does not hear that a large message gets on",
			Edits: []Edit{{File: "internal/cluster/node/turn.go", In: "func (n *Node) turn(",
				Old: "n.core.Heard(peer)", New: "_ = peer"}},
			Tests: []string{"./internal/cluster/node"}, Unseen: "it costs an election, and no more"},
		{Bug: 71, Name: "sent-on-a-guess", What: "a large entry is sent before it is known to fit, and sent again",
			Edits: []Edit{{File: "raft/replicate.go", In: "func (c *Core) sendAppend(",
				Old: "dataBytes(m.Entries) >= LargeBytes", New: "dataBytes(m.Entries) > 1<<40"}},
			Tests: []string{"./raft"}, Unseen: "it costs time, and no more"},
	}
}
