package condition

import "strings"

// LegacyWritesRejected starts the message of a node that predates codes and rejects writes.
const LegacyWritesRejected = "writes are refused"

// FromMessage infers the code from the message of a node that predates codes. It returns "" for an
// empty message and Other for an unknown one. The phrases are those that released versions send,
// and must not be reworded.
func FromMessage(message string) Code {
	if message == "" {
		return ""
	}
	// The first match wins. Messages that quote another machine or file come first, and causes come
	// before their effects.
	for _, row := range []struct {
		code    Code
		phrases []string
	}{
		{Fenced, []string{"this node is fenced"}},
		{FailoverPending, []string{"promised to a fail-over"}},
		{FailoverSwitch, []string{"cluster of a fail-over"}},
		{LeaseExpired, []string{"regions.fence_after"}},
		{NameConflict, []string{"two ledgers have the name"}},
		{AuditGap, []string{"the audit file cannot be written"}},
		{NotSigned, []string{"does not agree with this ledger", "the witness policy", "no newer checkpoint"}},
		{StoreUnavailable, []string{"the archive cannot be served", "newer publications cannot be served"}},
		{StoreIsBackup, []string{"was restored from this store"}},
		{StoreIsPrivate, []string{"own folder is no store"}},
		{TooManyOpenFiles, []string{"too many open files"}},
		{DiskFull, []string{"disk is full", "no space", "have disk space", "quota exceeded"}},
		{Outdated, []string{"program is too old"}},
		{Rejected, []string{"the cluster refuses this node", "was removed from the cluster",
			"its data directory is new, and", "was put back"}},
		{Corrupt, []string{"corrupt: ", "has diverged", "rebuilding from peers", "is being rebuilt"}},
		{DiskError, []string{"segments cannot be written", "input/output error", "read-only file system"}},
		{ClockSkew, []string{"node's clock shows", "clocks differ", "is ahead of the clock"}},
		{CatchingUp, []string{"has not caught up"}},
		{Starting, []string{"this node is starting", "this node is joining", "this node founds",
			"has agreed to found", "discovery: ", "this node looks", "this node reads the archive",
			"this node is fetching"}},
		{NoLeader, []string{"knows of no leader"}},
		{CertificateExpired, []string{"the certificate expired"}},
		{CertificateExpiring, []string{"the certificate expires"}},
	} {
		for _, phrase := range row.phrases {
			if strings.Contains(message, phrase) {
				return row.code
			}
		}
	}
	return Other
}
