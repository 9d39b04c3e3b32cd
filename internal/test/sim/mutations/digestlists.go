package mutations

// digestListMutations covers the rules that keep a corrupt digest list from stopping anything.
func digestListMutations() []Mutation {
	const archive, tier = "./tier/archive", "./tier"
	return []Mutation{
		{Bug: 72, Name: "corrupt-list-fails-copy", What: "a corrupt digest list prevents the publication of a copy",
			Edits: []Edit{{File: "tier/archive/copy.go",
				Old: "isCorrupt && objstore.IsDigestListName(o.Key)", New: "isCorrupt && false"}},
			Tests: []string{archive}, SkipSim: noArchiveCopy},
		{Bug: 77, Name: "copy-omits-any-corrupt-object", What: "a copy is published without a corrupt tile or segment",
			Edits: []Edit{{File: "tier/archive/copy.go",
				Old: " && objstore.IsDigestListName(o.Key)", New: ""}},
			Tests: []string{archive}, SkipSim: noArchiveCopy},
		{Bug: 73, Name: "list-never-scrubbed", What: "the background scrub skips digest lists",
			Edits: []Edit{{File: "tier/scrubobject.go",
				Old: "s.scrubDigestList(s.ctx, objects[i], s.throttleRead)", New: ""}},
			Tests: []string{tier}, SkipSim: storageOnly},
		{Bug: 73, Name: "rejected-list-stays", What: "a member leaves a digest list that it has rejected in the store",
			Edits: []Edit{{File: "tier/scrubber.go",
				Old: "d.cold.scrubber = s", New: ""}},
			Tests: []string{tier}, SkipSim: storageOnly},
	}
}
