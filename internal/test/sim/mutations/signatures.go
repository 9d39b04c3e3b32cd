package mutations

// signatures are those of signed checkpoints: 88.
func signatures() []Mutation {
	return []Mutation{
		{Bug: 88, Name: "signs-on-after-restore", What: "a ledger that was restored or recovered signs under its old origin",
			Edits: []Edit{{File: "sign/state.go", Old: "s != nil && s.Cluster != cluster", New: "false"}},
			Tests: []string{"./sign", "./internal/cluster/node"}},
		{Bug: 88, Name: "last-checkpoint-unread", What: "a recovered ledger keeps its origin though it lacks entries of the last checkpoint",
			Edits: []Edit{{File: "internal/security/signer/lastknown.go", In: "func (d *Daemon) goesOn(", Old: `case problem == "":`, New: "case key != nil:"}},
			Tests: []string{"./internal/cluster/node"}},
		{Bug: 88, Name: "older-checkpoint-shown", What: "a checkpoint that comes late takes the place of a newer one",
			Edits: []Edit{{File: "sign/state.go", In: "func (s *State) WithCheckpoint(", Old: "shown && c.Size >= s.Shown.Size", New: "shown"}},
			Tests: []string{"./sign"}},
		{Bug: 88, Name: "second-first-key", What: "of two first keys that are made at once, the second replaces the first",
			Edits: []Edit{{File: "sign/change.go", In: "func (s *State) WithChange(", Old: ", s != nil && c.After != s.Changes", New: ""}},
			Tests: []string{"./sign"}},
		{Bug: 88, Name: "trouble-for-good", What: "after a time without signatures nobody waits for one of a new leader",
			Edits: []Edit{{File: "internal/security/signer/refusal.go", In: "func (d *Daemon) troubled(", Old: " && t.epoch == d.epoch()", New: ""}},
			Tests: []string{"./internal/cluster/node"}, Unseen: "a refusal is no violation"},
	}
}
