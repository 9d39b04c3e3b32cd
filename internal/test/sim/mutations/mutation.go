package mutations

import (
	"fmt"
	"slices"
	"strings"
)

// A Mutation is a source change that injects one of the bugs.
type Mutation struct {
	Bug   int    // number in Bugs
	Name  string // short and unique
	What  string // the resulting faulty behavior
	Edits []Edit
	Tests []string // packages whose tests may detect it, most likely first

	// SkipSim explains why the cluster simulator is not expected to detect the mutation. If it is
	// set, no seeds are run.
	SkipSim string
	// Hangs indicates that a timeout kills the mutant. Otherwise a timeout is an error.
	Hangs bool
}

// An Edit replaces text that occurs exactly once in a function, or in the file if In is empty.
type Edit struct {
	File string // relative to the module root
	In   string // prefix of the function's declaration, such as "func (c *Core) Tick("
	Old  string
	New  string
}

// Apply returns the source with the edit applied.
func (e *Edit) Apply(source string) (string, error) {
	from, to := 0, len(source)
	if e.In != "" {
		at := "\n" + e.In
		if n := strings.Count(source, at); n != 1 {
			return "", fmt.Errorf("%s: %q matches %d functions, want 1", e.File, e.In, n)
		}
		from = strings.Index(source, at)
		body := source[from+1:]
		length := strings.Index(body, "\n}\n")
		if line := strings.Index(body, "\n"); length < 0 || strings.HasSuffix(body[:line], "}") { // one-line function
			length = line
		}
		to = from + 1 + length + 1
	}
	if n := strings.Count(source[from:to], e.Old); n != 1 || e.Old == "" {
		return "", fmt.Errorf("%s: %s: the text occurs %d times, want 1: %q", e.File, e.In, n, e.Old)
	}
	at := from + strings.Index(source[from:to], e.Old)
	return source[:at] + e.New + source[at+len(e.Old):], nil
}

// Files returns the mutated contents of the affected files. read supplies the originals.
func (m *Mutation) Files(read func(file string) (string, error)) (map[string]string, error) {
	out := make(map[string]string)
	for i := range m.Edits {
		e := &m.Edits[i]
		source, ok := out[e.File]
		if !ok {
			var err error
			if source, err = read(e.File); err != nil {
				return nil, err
			}
		}
		changed, err := e.Apply(source)
		if err != nil {
			return nil, fmt.Errorf("mutation %s: %w", m.Name, err)
		}
		out[e.File] = changed
	}
	return out, nil
}

// All returns the whole catalogue.
func All() []Mutation {
	return slices.Concat(
		electionMutations(),
		replicationMutations(),
		membershipMutations(),
		snapshotMutations(),
		readMutations(),
		writeMutations(),
		boundsMutations(),
		walMutations(),
		proofMutations(),
		lookupMutations(),
		digestListMutations(),
		thinTailMutations(),
		fullDiskMutations(),
		replayMutations(),
		downloadMutations(),
		segmentMutations(),
		objectStoreMutations(),
		restartMutations(),
		lifecycleMutations(),
		coldTierMutations(),
		diskFaultMutations(),
		accessKeyMutations(),
		witnessMutations(),
		signatureMutations(),
		clockMutations(),
		descriptorMutations(),
		httpServerMutations(),
		shareMutations(),
		relayMutations(),
		discoveryMutations(),
		failoverMutations(),
		operatorMutations(),
		transactionMutations(),
		accountMutations(),
		ownershipMutations(),
		privacyMutations(),
		claimMutations(),
		dishonestRelayMutations(),
		failingRelayMutations(),
	)
}
