package sim

import (
	"context"
	"log/slog"
	"path"
	"strings"

	"github.com/scribe-ledger/scribe/vfs"
)

// A Mechanism is a path of the node, or a state of the cluster, that only some seeds reach. A suite in
// which no seed reaches one has stopped testing it, and fails (see Stats.Unreached).
type Mechanism uint8

// The mechanisms that are counted. The simulated operator of package regional counts resumed erasures.
const (
	WatermarkEviction Mechanism = iota
	ThinTail
	AbandonedCompaction
	Refill
	StrandedUpload
	KeyIndexBuild
	ProofBlockDownload
	Handover
	ProvenPage
	RepeatedPayment
	SlowElection
	RestartWithoutStore
	StalledVoterRemoval
	FullDiskRecovery
	ImpairedVoter
	FullMajorityReplacement
	mechanisms
)

// FullSuiteSeeds is the number of seeds from which a suite must reach every Mechanism.
const FullSuiteSeeds = 100

// String returns the name of the mechanism in reports.
func (m Mechanism) String() string {
	return [mechanisms]string{
		WatermarkEviction:       "watermark evictions",
		ThinTail:                "thin tails",
		AbandonedCompaction:     "abandoned compactions",
		Refill:                  "refills",
		StrandedUpload:          "uploads by full members",
		KeyIndexBuild:           "key index builds",
		ProofBlockDownload:      "downloads of proof blocks",
		Handover:                "handovers",
		ProvenPage:              "proven pages",
		RepeatedPayment:         "repeated payment ids",
		SlowElection:            "elections on slow disks",
		RestartWithoutStore:     "restarts without the store",
		StalledVoterRemoval:     "removals of stalled voters",
		FullDiskRecovery:        "recoveries from full disks",
		ImpairedVoter:           "voters that cannot apply or flush",
		FullMajorityReplacement: "replacements of full majorities",
	}[m]
}

// loggedMechanisms maps parts of the nodes' log messages to the mechanisms that they report.
var loggedMechanisms = []struct {
	phrase    string
	mechanism Mechanism
}{
	{"metadata tail thinned", ThinTail},
	{"stuck compaction abandoned", AbandonedCompaction},
	{"missing segment uploaded", Refill},
	{"read back for a full disk", StrandedUpload},
	{"; transferring leadership", Handover},
}

// reach counts one use of a mechanism.
func (w *World) reach(m Mechanism) { w.stats.Reached[m]++ }

// countDerivedFile counts the mechanism that op completes, if it puts a derived file in place.
func (w *World) countDerivedFile(op vfs.Op) {
	if op.Kind != vfs.OpRename {
		return
	}
	switch path.Ext(op.NewName) {
	case ".keys":
		w.reach(KeyIndexBuild)
	case ".blocks":
		w.reach(ProofBlockDownload)
	}
}

// A countingHandler counts the mechanisms in a node's log, and passes the log on.
type countingHandler struct {
	slog.Handler
	w *World
}

// Enabled implements slog.Handler.
func (h countingHandler) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelInfo
}

// Handle implements slog.Handler.
func (h countingHandler) Handle(ctx context.Context, record slog.Record) error {
	for _, logged := range loggedMechanisms {
		if strings.Contains(record.Message, logged.phrase) {
			h.w.reach(logged.mechanism)
		}
	}
	return h.Handler.Handle(ctx, record)
}
