package main

import (
	"bytes"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCheckConfigRejectsUnusableSettings(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	const s3 = "TIER_BACKEND=s3|TIER_S3_BUCKET=b"
	for settings, blamed := range map[string]string{
		s3 + "|TIER_S3_PREFIX=a/":                           "",
		s3 + "|TIER_S3_PREFIX=a//b":                         "SCRIBE_TIER_S3_PREFIX:",
		s3 + "|TIER_S3_PREFIX=" + strings.Repeat("a/", 200): "SCRIBE_TIER_S3_PREFIX:",
		s3 + "/prefix":                                      "SCRIBE_TIER_S3_BUCKET:",
		"ARCHIVE_READ_ONLY=1|ARCHIVE_BUCKET=s3://b/.a":      "SCRIBE_ARCHIVE_BUCKET:",
		"RAFT_HEARTBEAT=1ms|RAFT_ELECTION_MAX=1h":           "SCRIBE_RAFT_HEARTBEAT:",
		"LOG_FILE=" + dir + "/new/log":                      "",
		"LOG_FILE=" + file + "/log":                         "log.file:",
		"ACCESS_AUDIT_FILE=" + dir:                          "access.audit_file:",
		"DATA_DIR=" + file:                                  "node.data_dir:",
		"JOIN=127.0.0.1:8001":                               "cluster.join:",
	} {
		environ := []string{"SCRIBE_DATA_DIR=" + dir + "/data"}
		for s := range strings.SplitSeq(settings, "|") {
			environ = append(environ, "SCRIBE_"+s)
		}
		var out bytes.Buffer
		if code := run([]string{"--check-config"}, environ, &out, &out); (code == 0) != (blamed == "") || !strings.Contains(out.String(), blamed) {
			t.Errorf("%s: exit status %d, %s", settings, code, &out)
		}
	}
	if made, err := os.ReadDir(dir); err != nil || len(made) != 1 {
		t.Errorf("the checks have made files: %v, %v", made, err)
	}
}

func TestStartupErrorsHaveRemedies(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	t.Chdir(t.TempDir())
	for args, want := range map[string]string{
		"--initial-cluster 1=" + taken.Addr().String():    "set --node-id",
		"--raft-listen 127.0.0.1:0 --restore-from ./none": "correct its path in --restore-from",
		"scribe_" + strings.Repeat("a", 52):               "scribe_…: unexpected argument",
	} {
		var out bytes.Buffer
		if code := run(strings.Fields("--listen 127.0.0.1:0 "+args), nil, &out, &out); code == 0 || !strings.Contains(out.String(), want) {
			t.Errorf("%s: exit status %d, %s", args, code, &out)
		}
	}
}
