package mutations

// signatureMutations covers signed checkpoints (bug 88).
func signatureMutations() []Mutation {
	return []Mutation{
		{Bug: 88, Name: "signs-on-after-restore", What: "a restored or recovered ledger signs under its old origin",
			Edits: []Edit{{File: "sign/state.go", In: "func (s *State) Inherited(",
				Old: "s != nil && s.Cluster != cluster", New: "false"}},
			Tests: []string{"./sign", "./internal/cluster/node"}},
		{Bug: 88, Name: "last-checkpoint-unread",
			What: "a recovered ledger keeps its origin although it lacks entries of the last checkpoint",
			Edits: []Edit{{File: "internal/security/signer/lastcheckpoint.go", In: "func (d *Daemon) keyToKeepOrigin(",
				Old: `case problem == "":`, New: "case key != nil:"}},
			Tests: []string{"./internal/cluster/node"}},
		{Bug: 88, Name: "older-checkpoint-shown", What: "a late checkpoint replaces a newer one",
			Edits: []Edit{{File: "sign/state.go", In: "func (kc *KeyCache) WithCheckpoint(",
				Old: "shown && c.Size >= s.Shown.Size", New: "shown"}},
			Tests: []string{"./sign"}},
		{Bug: 88, Name: "second-first-key",
			What: "of two first signing keys created concurrently, the second replaces the first",
			Edits: []Edit{{File: "sign/change.go", In: "func (s *State) WithChange(",
				Old: ", s != nil && c.After != s.Changes", New: ""}},
			Tests: []string{"./sign"}},
		{Bug: 88, Name: "signing-fault-never-cleared",
			What: "after a signing outage, requests do not wait for the new leader's signature",
			Edits: []Edit{{File: "internal/security/signer/fault.go", In: "func (d *Daemon) currentFault(",
				Old: " && t.epoch == d.currentEpoch()", New: ""}},
			Tests: []string{"./internal/cluster/node"}, SkipSim: "a rejected request is not a violation"},
	}
}
