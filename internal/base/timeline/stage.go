package timeline

// A Stage is what a request waits for.
type Stage uint8

// The stages. docs/reference/tracing.md describes them for operators.
const (
	Admission    Stage = iota // authentication and rate limits
	Queue                     // memory, a slot or a turn that other requests hold
	ReadBarrier               // the leader's confirmation that the node is current
	Prepare                   // everything between a write's arrival at the node and its proposal
	Lookup                    // the versions on which a write depends
	ObjectStore               // a read of an evicted segment
	KeyStore                  // a subject's key
	Backpressure              // the flusher of memtables
	Commit                    // a quorum, and the apply loop
	Checkpoint                // a signed checkpoint
	numStages
)

var stageNames = [numStages]string{
	Admission:    "admission",
	Queue:        "queue",
	ReadBarrier:  "read barrier",
	Prepare:      "prepare",
	Lookup:       "lookup",
	ObjectStore:  "object store",
	KeyStore:     "key store",
	Backpressure: "backpressure",
	Commit:       "commit",
	Checkpoint:   "checkpoint",
}

// String returns the name of the stage's spans, or "" for an unknown stage.
func (s Stage) String() string {
	if s >= numStages {
		return ""
	}
	return stageNames[s]
}
