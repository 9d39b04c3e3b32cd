package ownership

import (
	"cmp"
	"testing"
)

// A situation is one line of the specification: some facts, and the verdict for each role.
type situation struct {
	name string
	// Unless the facts say otherwise, the ledger contains the recorded entries, and the store's
	// contents admit the cluster.
	facts                      facts
	leader, follower, isolated verdict
}

// decideAsKeeper reveals each costly fact only when a verdict asks for it.
func decideAsKeeper(t *testing.T, all facts) verdict {
	f := all
	f.rival, f.history, f.contents = nil, historyUnknown, contentsUnknown
	for range 4 {
		switch v := decide(f); v {
		case needRival:
			if all.rival == nil {
				// Observing a rival can make the directory a reader permanently.
				t.Fatal("decide asks for a rival that it must not observe")
			}
			f.rival = all.rival
		case needHistory:
			f.history = cmp.Or(all.history, historyContained)
		case needContents:
			f.contents = cmp.Or(all.contents, contentsOurs)
		default:
			return v
		}
	}
	t.Fatal("decide asks for a fact that it has")
	return ""
}

func checkSituations(t *testing.T, situations []situation) {
	for _, s := range situations {
		t.Run(s.name, func(t *testing.T) {
			var got [3]verdict
			for i, role := range []Role{Leading, Following, Isolated} {
				f := s.facts
				f.role = role
				f.isRenewalDue = f.isRenewalDue && role == Leading
				got[i] = decideAsKeeper(t, f)
			}
			if want := [3]verdict{s.leader, s.follower, s.isolated}; got != want {
				t.Errorf("leader, follower and isolated member:\n got %q\nwant %q", got, want)
			}
		})
	}
}

func TestDecideWithoutRecord(t *testing.T) {
	checkSituations(t, []situation{
		{"an empty archive may be prepared",
			facts{record: recordMissing, contents: contentsUnprepared},
			permit, permit, permit},
		{"a new store gets its first owner",
			facts{record: recordMissing},
			takeOver, permit, permit},
		{"a restore keeps what an older version wrote",
			facts{record: recordMissing, contents: contentsInherited},
			takeOverAndKeep, wait, wait},
		{"another history is left alone",
			facts{record: recordMissing, contents: contentsRejected, hasHeldStore: true},
			rejectContents, rejectContents, rejectContents},
		{"the owner replaces a deleted record",
			facts{record: recordMissing, hasHeldStore: true},
			repairRecord, permit, permit},
		{"the owner's key store is unmounted",
			facts{record: recordMissing, contents: contentsBadKeyring, hasHeldStore: true},
			reportOutage, reportOutage, reportOutage},
		{"a key store with a bad keyring is not acquired",
			facts{record: recordMissing, contents: contentsBadKeyring},
			rejectContents, rejectContents, rejectContents},
	})
}

func TestDecideByRecord(t *testing.T) {
	checkSituations(t, []situation{
		{"the owner",
			facts{isSameCluster: true, isSessionKnown: true},
			permit, permit, permit},
		{"the owner, a period after its last renewal",
			facts{isSameCluster: true, isSessionKnown: true, isRenewalDue: true},
			renewLease, permit, permit},
		{"the owner finds a corrupt record",
			facts{record: recordCorrupt, hasHeldStore: true},
			repairRecord, rejectCorruptRecord, rejectCorruptRecord},
		{"another cluster finds a corrupt record",
			facts{record: recordCorrupt},
			rejectCorruptRecord, rejectCorruptRecord, rejectCorruptRecord},
		{"the owner's key store is configured as its archive",
			facts{isOtherUse: true, isSameCluster: true, isSessionKnown: true},
			rejectOtherUse, rejectOtherUse, rejectOtherUse},
		{"another ledger's store",
			facts{isOtherLedger: true},
			rejectOtherLedger, rejectOtherLedger, rejectOtherLedger},
		{"a backup location is configured as the archive",
			facts{isBackup: true, isSameCluster: true},
			rejectBackup, rejectBackup, rejectBackup},
	})
}

// The record has this cluster's ID, but an unknown session.
func TestDecideAfterRestartOrCopy(t *testing.T) {
	downHere := &rival{isLeaseExpired: true, isAtSamePlace: true}
	downElsewhere := &rival{isLeaseExpired: true}
	checkSituations(t, []situation{
		{"the lease still runs",
			facts{isSameCluster: true, rival: &rival{isAtSamePlace: true}},
			wait, awaitSession, wait},
		{"the owner has restarted",
			facts{isSameCluster: true, sessionWait: sessionTimeout, rival: downHere},
			resume, wait, wait},
		{"the owner has restarted after it took the store from a copy",
			facts{isSameCluster: true,
				rival: &rival{isLeaseExpired: true, isAtSamePlace: true, tookOverFromUs: true}},
			resume, awaitSession, wait},
		{"a current copy on another host, while the owner is down",
			facts{isSameCluster: true, rival: downElsewhere},
			takeOverAndKeep, awaitSession, wait},
		{"a copy that has seen the owner running, even after the owner stops",
			facts{isSameCluster: true, isReader: true, rival: downHere},
			rejectReader, rejectReader, wait},
		{"an older copy",
			facts{isSameCluster: true, sessionWait: sessionTimeout, rival: downHere,
				history: historyShorter},
			rejectMissingEntries, wait, wait},
		{"a copy with writes of its own",
			facts{isSameCluster: true, sessionWait: sessionTimeout, rival: downHere,
				history: historyDiverged},
			rejectMissingEntries, rejectMissingEntries, wait},
		{"the ledger's tree cannot be read",
			facts{isSameCluster: true, sessionWait: sessionTimeout, rival: downHere,
				history: historyUnreadable},
			rejectUnreadableHistory, rejectUnreadableHistory, wait},
		{"the mark cannot be read",
			facts{isSameCluster: true, isMarkUnreadable: true},
			rejectUnreadableMark, rejectUnreadableMark, wait},
	})
}

// The record names another cluster, which no failover has replaced with this one.
func TestDecideAfterRestoreOrRecovery(t *testing.T) {
	down := &rival{isLeaseExpired: true}
	checkSituations(t, []situation{
		{"the owner's lease still runs",
			facts{rival: &rival{}},
			wait, wait, wait},
		{"the owner is down",
			facts{rival: down},
			takeOverAndKeep, wait, wait},
		{"the owner is down, and the restore has its host name and path",
			facts{rival: &rival{isLeaseExpired: true, isAtSamePlace: true}},
			takeOverAndKeep, wait, wait},
		{"only the store's contents decide whether entries are missing",
			facts{rival: down, history: historyShorter},
			takeOverAndKeep, wait, wait},
		{"the archive has entries that the restore lacks",
			facts{rival: down, contents: contentsRejected},
			rejectContents, rejectContents, wait},
		{"the archive has lost the object that names its ledger",
			facts{rival: down, contents: contentsUnprepared},
			takeOverAndKeep, wait, wait},
		{"the store was unreachable while the lease ran",
			facts{rival: &rival{isLeaseExpired: true, wasLeaseInterrupted: true}},
			restartLease, wait, wait},
		{"a rehearsal has seen the owner running, even after the owner stops",
			facts{isReader: true, rival: down},
			rejectReader, rejectReader, wait},
		{"the former owner returns, even after its successor stops",
			facts{rival: &rival{tookOverFromUs: true, isLeaseExpired: true}},
			rejectTakenFromUs, rejectTakenFromUs, wait},
	})
}

func TestDecideAfterFailover(t *testing.T) {
	replaced := &rival{isReplacedByUs: true, hasUsAsMember: true}
	checkSituations(t, []situation{
		{"a member of the owner fails over, even while the owner runs",
			facts{isSessionKnown: true, isReader: true, rival: replaced},
			takeOver, wait, wait},
		{"it does not wait after an outage of the store",
			facts{isSessionKnown: true,
				rival: &rival{isReplacedByUs: true, hasUsAsMember: true, wasLeaseInterrupted: true}},
			takeOver, wait, wait},
		{"it has restarted, so it may be an image",
			facts{rival: &rival{isReplacedByUs: true, hasUsAsMember: true, isSessionInMark: true}},
			takeOverAndKeep, wait, wait},
		{"it still needs the store's contents to admit it",
			facts{isSessionKnown: true, rival: replaced, contents: contentsRejected},
			rejectContents, rejectContents, wait},
		{"it does not take back a store that the replaced cluster has taken from it",
			facts{isSessionKnown: true,
				rival: &rival{isReplacedByUs: true, hasUsAsMember: true, tookOverFromUs: true}},
			rejectTakenFromUs, rejectTakenFromUs, wait},
		{"a member that did not fail over is no successor",
			facts{isSessionKnown: true, rival: &rival{hasUsAsMember: true}},
			wait, wait, wait},
		{"a copy of a member fails over while the owner runs",
			facts{isReader: true, rival: replaced},
			rejectReader, rejectReader, wait},
		{"a removed member fails over while the owner runs",
			facts{isSessionKnown: true, isReader: true, rival: &rival{isReplacedByUs: true}},
			rejectReader, rejectReader, wait},
		{"a removed member has failed over, and the owner goes down",
			facts{isSessionKnown: true, isReader: true,
				rival: &rival{isReplacedByUs: true, isLeaseExpired: true}},
			takeOverAndKeep, wait, wait},
		{"the owner takes the store back from a void failover",
			facts{isReader: true, rival: &rival{isVoid: true, tookOverFromUs: true}},
			takeOverAndKeep, wait, wait},
	})
}

func TestDecideWithoutMasterKey(t *testing.T) {
	stopped := &rival{isLeaseExpired: true, isAtSamePlace: true}
	checkSituations(t, []situation{
		{"the owner resumes its key store",
			facts{isSameCluster: true, sessionWait: sessionTimeout, rival: stopped, contents: contentsLocked},
			resume, wait, wait},
		{"a restore does not take a key store that it cannot examine",
			facts{rival: stopped, contents: contentsLocked},
			rejectContents, rejectContents, wait},
	})
}

// A leader that cannot commit may only resume its own cluster's lease.
func TestDecideBeforeCommit(t *testing.T) {
	downHere := &rival{isLeaseExpired: true, isAtSamePlace: true}
	for name, c := range map[string]struct {
		facts facts
		want  verdict
	}{
		"the owner runs":            {facts{isSameCluster: true, isSessionKnown: true}, permit},
		"the owner has restarted":   {facts{isSameCluster: true, rival: downHere}, resume},
		"the lease still runs":      {facts{isSameCluster: true, rival: &rival{isAtSamePlace: true}}, wait},
		"it has not applied enough": {facts{isSameCluster: true, rival: downHere, history: historyShorter}, wait},
		"it lacks published data":   {facts{isSameCluster: true, rival: downHere, contents: contentsRejected}, wait},
		"a copy on another host":    {facts{isSameCluster: true, rival: &rival{isLeaseExpired: true}}, wait},
		"a reader":                  {facts{isSameCluster: true, isReader: true, rival: downHere}, wait},
		"another cluster":           {facts{}, wait},
	} {
		c.facts.role = Elected
		if got := decideAsKeeper(t, c.facts); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
