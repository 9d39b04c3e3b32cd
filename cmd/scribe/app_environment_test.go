package main

import "testing"

func TestBucketOpensWithAMembersSettings(t *testing.T) {
	for _, setting := range []string{
		"SCRIBE_SIGNING_HOLDERS=1,2",
		"SCRIBE_SIGNING_ORIGIN=example.com/ledger",
		"SCRIBE_CLUSTER_BOOTSTRAP=true",
		"SCRIBE_CLUSTER_JOIN=http://127.0.0.1:1",
		"SCRIBE_CLUSTER_EXPECT=3",
		"SCRIBE_ACCESS_ADMIN_KEY_FILE=admin.key",
		"SCRIBE_WITNESS_POLICY_FILE=policy",
		"SCRIBE_ARCHIVE_RESTORE_FROM=./backup",
	} {
		env := &environment{environ: []string{setting}}
		if _, err := env.openBucket(t.TempDir()); err != nil {
			t.Errorf("%s: %v", setting, err)
		}
	}
}
