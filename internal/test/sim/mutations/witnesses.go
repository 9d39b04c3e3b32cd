package mutations

// witnesses are those of cosignatures: 84.
func witnesses() []Mutation {
	out := []Mutation{
		{Name: "any-cosignature", What: "a signature that names the witness's key counts, whatever it is over",
			Edits: []Edit{{File: "witness/cosignature.go", In: "func (k *Key) find(",
				Old: "!ed25519.Verify(k.public, signedText(text, seconds), signature[timeBytes:])", New: "len(signedText(text, seconds)) == 0"}}},
		{Name: "late-cosignature", What: "a cosignature of an older checkpoint is put under the newer one",
			Edits: []Edit{{File: "witness/roster.go", In: "func (r *roster) take(", Old: "to.text == r.text && ", New: ""}}},
		{Name: "one-witness-twice", What: "a policy has one public key under two names, which count as two witnesses",
			Edits: []Edit{{File: "witness/parse.go", In: "func (p *parser) isNew(", Old: "; ok {", New: "; ok && other == name {"}}},
		{Name: "group-of-any", What: "a group has signed once any of its members has",
			Edits: []Edit{{File: "witness/policy.go", In: "func (p *Policy) reached(", Old: ">= g.threshold", New: "> 0"}}},
		{Name: "required-is-some", What: "a checkpoint that needs all its witnesses is published with one of them",
			Edits: []Edit{{File: "witness/cosigner.go", In: "func (c *Cosigner) unsatisfied(", Old: `lacks == ""`, New: "c.roster.signed != 0"}}},
		{Name: "elsewhere", What: "a witness sends the node to any other host",
			Edits: []Edit{{File: "witness/client.go", Old: "return http.ErrUseLastResponse", New: "return nil"}}},
		{Name: "no-rest", What: "a witness that fails is asked again at once",
			Edits: []Edit{{File: "witness/state.go", In: "func (s *state) fail(", Old: "now.Add(pause(s.failures))", New: "now"}}},
		{Name: "ahead-in-a-loop", What: "a witness that has seen more than a restored ledger is asked with every checkpoint",
			Edits: []Edit{{File: "witness/roster.go", In: "func (r *roster) begin(", Old: "s.ahead, s.next = time.Time{}, now", New: "s.next = now"}}},
		{Name: "ahead-unseen", What: "nobody is told that a witness has seen more than the ledger has",
			Edits: []Edit{{File: "witness/state.go", In: "func (s *state) isAhead(", Old: "t = Ahead", New: "t = Silent"}}},
		{Name: "seen-without-witnesses", What: "callers get a checkpoint that needs witnesses before these have signed", Tests: []string{"./internal/cluster/node"},
			Edits: []Edit{{File: "internal/security/signer/demand.go", In: "func (d *Daemon) visible(", Old: "!d.opts.CosignRequired && ", New: ""}}},
		{Name: "late-witness-forgotten", What: "witnesses that were away never sign the last checkpoint of an idle ledger", Tests: []string{"./internal/cluster/node"},
			Edits: []Edit{{File: "internal/security/signer/cosign.go", In: "func (d *Daemon) cosign(", Old: "d.opts.Cosign == nil || state.Shown.Note == \"\"",
				New: "state.Shown.Size >= state.Newest.Size"}}},
	}
	for i := range out {
		if out[i].Bug, out[i].Unseen = 84, "it has no witnesses"; out[i].Tests == nil {
			out[i].Tests = []string{"./witness"}
		}
	}
	return out
}
