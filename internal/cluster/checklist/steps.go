package checklist

// OriginalLost is the mark with which the operator declares that the original cluster will never run
// again. A rehearsal looks like a real restore in every other respect.
const OriginalLost = "original-lost"

// ErasuresDone is the mark with which the operator states that the ledger has the erasures which followed
// its backup.
const ErasuresDone = "erasures"

// keysRestored is the mark with which a List begins if its ledger withholds values. It is a mark, and not a
// field, because earlier versions reject a List with an unknown field. No operator can make it.
const keysRestored = "keys-restored"

// BackupStep is the name of the step that ends with the cluster's first backup.
const BackupStep = "backup"

// ErasuresStep is the name of the step that ErasuresDone ends.
const ErasuresStep = "erasures"

// BackupPlaceholder stands for the backup's location in Step.Command. It is the manual's shell
// variable, because a pasted command would take a plain word for the name of a directory.
const BackupPlaceholder = "$BACKUP"

// Facts is what a node observes about its cluster.
type Facts struct {
	// LacksArchive and LacksKeyStore indicate that another cluster owns that store.
	LacksArchive, LacksKeyStore bool
	HasSubjects                 bool
	HasBooks                    bool // the ledger has ever had one
	HasBackup                   bool // a backup was completed after the event
	WithholdsValues             bool // see List.WithholdsValues
	// HasTrustedKey indicates that clients need no new verifier key, because the ledger has kept its
	// origin, or the former key has endorsed the new one.
	HasTrustedKey bool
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
	// Mark, if set, lets the operator end the step. MarkWhen says when that is right.
	Mark, MarkWhen string

	applies func(Facts) bool // at the start of the List; nil for always
	isDone  func(Facts) bool // nil if a node cannot observe the step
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
		applies:  func(f Facts) bool { return f.HasSubjects || f.WithholdsValues },
	}, {
		Name:     "accounts",
		Problem:  "the latest changes of the account rules may be missing",
		Do:       "Before clients connect, compare the rules with the newest that you have declared, and set those again",
		Command:  "scribe accounts show",
		Mark:     "accounts",
		MarkWhen: "Once the rules are right, acknowledge that",
		applies:  func(f Facts) bool { return f.HasBooks },
	}, {
		Name:    BackupStep,
		Problem: "this cluster has no backup, and the original's backup location rejects it",
		Do: "Make this cluster the backup's owner. That deletes the entries that only the backup has, " +
			"so back up to a new location instead if the backup is newer than this ledger",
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
		applies:  func(f Facts) bool { return !f.HasTrustedKey },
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
