package checklist

// OriginalLost is the mark with which the operator declares that the original cluster will never run
// again. A rehearsal looks like a real restore in every other respect.
const OriginalLost = "original-lost"

// The marks with which the operator ends a step and its restriction.
const (
	ErasuresDone = "erasures" // the ledger has the erasures that it had lost
	AccessDone   = "access"   // it has the lost revocations, rotations and closings of tenants
	HoldsDone    = "holds"    // it has the lost captures
)

// The marks with which a node begins a restriction. No operator can make them.
const (
	KeysRestored   = "keys-restored"
	accessRestored = "access-restored"
)

// The names of the steps that other code refers to.
const (
	ErasuresStep = "erasures"
	AccessStep   = "access"
	holdsStep    = "holds"
	BackupStep   = "backup" // ends with the cluster's first backup
)

// BackupPlaceholder stands for the backup's location in Step.Command. It is the manual's shell
// variable, because a pasted command would take a plain word for the name of a directory.
const BackupPlaceholder = "$BACKUP"

// Facts is what a node observes about its cluster.
type Facts struct {
	// These choose the steps and the restrictions when a List begins.
	Risks         Risks
	HasSubjects   bool
	HasBooks      bool // the ledger has ever had one
	HasBackupKeys bool // the restore has brought keys that no later erasure has reached

	// HasTrustedKey indicates that clients need no new verifier key, because the ledger has kept its
	// origin, or the former key has endorsed the new one.
	HasTrustedKey bool

	// These show that a step is done.
	LacksArchive, LacksKeyStore bool // another cluster owns that store
	HasBackup                   bool // a backup was completed after the event
}

// A Step is a task for the operator.
type Step struct {
	Name    string
	Problem string // the state until the step is done
	// Do says what Command does, and what the operator must check first.
	Do, Command string
	// TakesOver indicates that Command takes something from the original cluster. It must not be
	// offered before the mark OriginalLost.
	TakesOver bool
	// IsStore indicates that the step concerns a store whose state the nodes report in more detail.
	IsStore bool
	// FollowsFailover indicates that a failover begins the step too.
	FollowsFailover bool
	// Mark, if set, lets the operator end the step. MarkWhen says when that is right, unless Command
	// makes the mark.
	Mark, MarkWhen string

	applies func(*List, Facts) bool // at the start of the List, which has its marks; nil for always
	isDone  func(Facts) bool        // nil if a node cannot observe the step
}

// Steps returns all steps, in the order in which an operator takes them. The replay precedes the
// backup, because the first nightly job that succeeds replaces the saved list of erasures.
func Steps() []Step {
	const takeStores = "Wait half a minute, because the cluster takes over by itself once the owner's lease has ended. " +
		"If it does not, take the stores"
	return []Step{{
		Name:      "archive",
		Problem:   "the archive still belongs to the original cluster",
		Do:        takeStores,
		Command:   "scribe store take",
		TakesOver: true,
		IsStore:   true,
		isDone:    func(f Facts) bool { return !f.LacksArchive },
	}, {
		Name:      "key-store",
		Problem:   "the key store still belongs to the original cluster",
		Do:        takeStores,
		Command:   "scribe store take",
		TakesOver: true,
		IsStore:   true,
		isDone:    func(f Facts) bool { return !f.LacksKeyStore },
	}, {
		Name:     ErasuresStep,
		Problem:  "the latest erasures and legal holds may be missing",
		Do:       "Before clients connect, repeat them from the newest list that you have saved",
		Command:  "scribe erase --replay erasures.ndjson",
		Mark:     ErasuresDone,
		MarkWhen: "Once you have replayed the list, acknowledge that",
		applies:  func(l *List, f Facts) bool { return f.HasSubjects || l.WithholdsValues() },
	}, {
		Name:            AccessStep,
		Problem:         "revoked access keys and closed tenants may be back",
		Do:              "Repeat the revocations, rotations and closings from the newest list that you have saved",
		Command:         "scribe erase --replay erasures.ndjson",
		FollowsFailover: true,
		Mark:            AccessDone,
		MarkWhen:        "Without such a list, repeat them by hand, and acknowledge that",
		applies:         func(l *List, f Facts) bool { return f.Risks.LacksRevocations || l.BlocksApplications() },
	}, {
		Name:    "accounts",
		Problem: "the latest changes of the account rules may be missing, and so may freezes and limits",
		Do: "Before clients connect, repeat the latest freezes, limits and closings with scribe accounts. " +
			"Compare the rules with the newest that you have declared, and set those again",
		Command:  "scribe accounts show",
		Mark:     "accounts",
		MarkWhen: "Once the rules and the terms are right, acknowledge that",
		applies:  func(_ *List, f Facts) bool { return f.HasBooks },
	}, {
		Name:            holdsStep,
		Problem:         "holds do not expire, because their latest captures may be missing",
		Do:              "Only after the lost captures were reconciled or delivered again, let holds expire",
		Command:         "scribe disaster done " + HoldsDone,
		FollowsFailover: true,
		Mark:            HoldsDone,
		applies:         func(_ *List, f Facts) bool { return f.Risks.LacksCaptures && f.HasBooks },
	}, {
		Name:    BackupStep,
		Problem: "this cluster has no backup, and the original's backup location rejects it",
		Do: "Make this cluster the backup's owner. That fails if the backup has entries that this ledger lacks; " +
			"then restore the backup instead, or back up to a new location",
		Command:   "scribe backup " + BackupPlaceholder + " --take-over",
		TakesOver: true,
		Mark:      "no-backup",
		MarkWhen:  "Only if this ledger is meant to have no backup, end this finding and the backup alert",
		isDone:    func(f Facts) bool { return f.HasBackup },
	}, {
		Name:     "verifier-key",
		Problem:  "verifying clients need the new verifier key",
		Do:       "Print the key, and give it to clients, auditors and witnesses",
		Command:  "scribe checkpoint --verifier-key",
		Mark:     "verifier-key",
		MarkWhen: "Once they have the key, acknowledge that",
		applies:  func(_ *List, f Facts) bool { return !f.HasTrustedKey },
		isDone:   func(f Facts) bool { return f.HasTrustedKey },
	}}
}

// StepMarks returns the marks that end steps.
func StepMarks() (marks []string) {
	for _, step := range Steps() {
		if step.Mark != "" {
			marks = append(marks, step.Mark)
		}
	}
	return marks
}
