package client

import (
	"time"

	"github.com/scribe-ledger/scribe/tlog"
)

// This file decides which proof a verified read uses, and therefore what its result guarantees.
// proof_plan.go gathers the inputs, and asks again when the server declines a proof.
// docs/internals/proofs.md explains why each proof exists. sdk/testdata/proof_choice.json lists the
// decisions, which the Python and TypeScript clients share.

// A proofKind is one way to prove a read. The kinds are bits, so a value can also be a set of them.
type proofKind uint8

const (
	// inclusionProof shows that an entry is in the ledger, and nothing about other entries.
	inclusionProof proofKind = 1 << iota
	// signedAnswer shows that the results are in the ledger. A member signs that they are complete
	// and current, because a proof of that would show other tenants' keys.
	signedAnswer
	// stateProof shows the results and their neighbors in every segment, in one request.
	stateProof
	// segmentProof shows the same in JSON. It is larger and can take several requests, but archive
	// readers and replicas can make it, and it can select by time.
	segmentProof
	// entryBundles are the records of all entries in seq order, which the client searches itself.
	entryBundles

	// noProof indicates that the read must fail.
	noProof proofKind = 0
)

func (set proofKind) has(proof proofKind) bool { return set&proof != 0 }

// A proofChoice is a proof, and the guarantee that it gives a result.
type proofChoice struct {
	proof     proofKind
	guarantee Guarantee
	isSigned  bool // as in Proven.Signed
	// isByConsent indicates that a signed answer is acceptable whatever the access key. Otherwise it
	// must be an answer for the access key's own prefixes.
	isByConsent bool
}

// proven describes a result of the chosen proof, which covers asOf entries and leads to a checkpoint.
func (c proofChoice) proven(asOf uint64, under tlog.Checkpoint) Proven {
	if c.guarantee != Current {
		asOf = 0 // Inclusion says nothing about the other entries.
	}
	return Proven{Guarantee: c.guarantee, AsOf: asOf, Checkpoint: under, Signed: c.isSigned}
}

// isBinary reports whether a binaryProver fetches the chosen proof. One request can then name many keys.
func (c proofChoice) isBinary() bool { return c.proof == signedAnswer || c.proof == stateProof }

// using returns the choice of a proof.
func using(proof proofKind) proofChoice {
	switch proof {
	case noProof:
		return proofChoice{}
	case inclusionProof:
		return proofChoice{proof: proof, guarantee: Included}
	case signedAnswer:
		return proofChoice{proof: proof, guarantee: Current, isSigned: true}
	default:
		return proofChoice{proof: proof, guarantee: Current}
	}
}

// A readKind is what a read asks for.
type readKind uint8

const (
	readKey           readKind = iota // one version of each of some keys: Get, GetMany, a transaction
	readHistory                       // the versions of a key
	readRange                         // the live keys of a range
	readQuery                         // the documents that an index selects
	readQueryPage                     // a page of a query that did not begin with a signed answer
	readChanges                       // the puts and deletes in seq order: Entries, Watch
	readRecords                       // like readChanges, with the ledger's own records if visible
	readStoredEntries                 // like readRecords, with values that are not decrypted
	readSizeAtTime                    // the number of entries up to a time
	readReport                        // the facts of a proof: VerifyLatest, VerifyRange
	readComparison                    // a read that only checks another proof
)

// A readPoint is how a read selects the state or the version.
type readPoint uint8

const (
	atNewest  readPoint = iota
	atSeq               // AsOfSeq
	atTime              // AsOfTime
	atVersion           // AtSeq: exactly one version
)

// pointOf returns the readPoint of the options AsOfSeq and AsOfTime.
func pointOf(asOfSeq *uint64, asOfTime time.Time) readPoint {
	switch {
	case asOfSeq != nil:
		return atSeq
	case !asOfTime.IsZero():
		return atTime
	default:
		return atNewest
	}
}

// point returns the readPoint of a selector.
func (s Selector) point() readPoint {
	switch {
	case s == Selector{}:
		return atNewest
	case s.isExact():
		return atVersion
	case s.isByTime():
		return atTime
	default:
		return atSeq
	}
}

// A proofRequest is what the choice of a proof needs to know about a read.
type proofRequest struct {
	read readKind
	at   readPoint
	// hasSignedTime indicates that the read has Consistency.MaxStaleness, and that the ledger has
	// signed a time within that bound. One replica must then serve the read without the leader.
	hasSignedTime bool
}

// An accessScope is what the ledger has proven about the client's access key; see accessProver. The
// zero value is an access key without limits, or none at all.
type accessScope struct {
	hasPrefixes       bool
	hasNeighborProofs bool // it may fetch segment proofs despite its prefixes
}

// proofOptions are the caller's consents to a weaker guarantee.
type proofOptions struct {
	inclusionOnly bool // Options.InclusionOnly, or the same option of one read
	signedAnswers bool // Options.SignedAnswers
}

// consentsToAnswer reports whether a read accepts a signed answer whatever the access key. A comparison
// needs no consent, because the caller does not get its answer.
func (o proofOptions) consentsToAnswer(read readKind) bool {
	return o.signedAnswers || read == readComparison
}

// acceptsAnswers reports whether a read accepts a signed answer. An access key with prefixes does,
// because it may not see the neighbors that a full proof shows.
func (o proofOptions) acceptsAnswers(read readKind, scope accessScope) bool {
	return scope.hasPrefixes || o.consentsToAnswer(read)
}

// chooseProof returns the proof that a read must use, and its guarantee. declined has the proofs
// that the server has already declined for this read.
//
// A server can decline any proof, so declining must gain it nothing. The two weaker proofs
// therefore come first, and only the request, the proven scope and the caller's options select
// them. For one scope, every fallback gives a guarantee that is at least as strong.
//
// A 403 does not change the scope, but makes the client prove it again. The read continues with a signed
// answer only if the ledger then proves a definition of the client's own credential with prefixes. That
// can be an earlier definition, so an access key whose rights are widened needs a new secret. If the server
// denies the proof of the scope itself, the access key counts as unlimited.
func chooseProof(r proofRequest, scope accessScope, o proofOptions, declined proofKind) proofChoice {
	isKeyOrHistory := r.read == readKey || r.read == readHistory
	// Segments are sorted by key, so they cannot show what lies between two seqs.
	isInSeqOrder := r.read == readChanges || r.read == readRecords || r.read == readStoredEntries
	needsBundles := isInSeqOrder || r.read == readSizeAtTime

	// An exact version never changes, so inclusion is all there is to prove. Otherwise the caller
	// must opt in. A signed time overrides that option, because inclusion cannot be tied to it.
	// The server declines by reporting "not found", which inclusion cannot prove.
	settlesForInclusion := r.at == atVersion || (o.inclusionOnly && !r.hasSignedTime)
	if isKeyOrHistory && settlesForInclusion && !declined.has(inclusionProof) {
		return using(inclusionProof)
	}

	// The server declines with cannot_sign if it lacks the signing key, as an archive reader does.
	if o.acceptsAnswers(r.read, scope) && canAnswer(r.read, scope) && !declined.has(signedAnswer) {
		choice := using(signedAnswer)
		choice.isByConsent = o.consentsToAnswer(r.read)
		return choice
	}

	// A comparison checks the extract of an evidence file against a signed answer, and accepts no
	// other proof.
	if r.read == readComparison {
		return using(noProof)
	}

	// The remaining proofs show other keys. After a declined answer, an access key with prefixes
	// continues only if it has neighbor proofs and the read can start with a segment proof. A key or
	// a history can then still end at the bundles below. A read that no answer can hold continues
	// with any access key, even to bundles: the server, not this choice, denies what it may not see.
	mayFetchOthers := !scope.hasPrefixes || (scope.hasNeighborProofs && !needsBundles)
	if declined.has(signedAnswer) && !mayFetchOthers {
		return using(noProof)
	}

	// A state proof shows other tenants' records, and cannot select by time. A replica cannot record a
	// tree, so under a signed time each state proof would repeat the unsorted entries, which this client
	// caches as bundles instead. A report describes segments, which a state proof omits once the client
	// has them.
	// The server declines if it cannot cover the newest entries, as at the end of an archive.
	canUseState := !scope.hasPrefixes && r.at != atTime && !r.hasSignedTime && r.read != readReport
	if !needsBundles && canUseState && !declined.has(stateProof) {
		return using(stateProof)
	}

	// The server declines if the proof needs a segment that it cannot record or sign.
	if !needsBundles && !declined.has(segmentProof) {
		return using(segmentProof)
	}

	// The versions of one key can still be found in the entries after the last segment, up to the last
	// signed checkpoint. If the key has a newer version, the read fails with the previous refusal. An
	// access key with neighbor proofs succeeds here only if the segments reach that checkpoint, so that
	// no bundle is needed. The segment proof of a newest version under a signed time has already
	// searched those entries.
	hasSearchedBundles := r.read == readKey && r.at == atNewest && r.hasSignedTime
	canUseBundles := needsBundles || (isKeyOrHistory && !hasSearchedBundles)
	if canUseBundles && !declined.has(entryBundles) {
		return using(entryBundles)
	}
	return using(noProof)
}

// canAnswer reports whether a signed answer can hold the result of a read.
func canAnswer(read readKind, scope accessScope) bool {
	switch read {
	case readRecords:
		// An answer has only puts and deletes, which is all that an access key with prefixes sees.
		return scope.hasPrefixes
	case readStoredEntries:
		// The values in an answer are decrypted.
		return false
	case readQueryPage:
		// The pages of answers and of the other proofs have different cursors.
		return false
	default:
		return true
	}
}
