package main

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/server/config"
)

func TestPortsOfNewNode(t *testing.T) {
	const http, raft = "--listen=0.0.0.0:8001 ", "--raft-listen=:9001 "
	const secret = "SCRIBE_CLUSTER_SECRET_FILE=s "
	for settings, want := range map[string]string{ // the settings that the error names
		"":                        "",
		"--listen=localhost:8001": "",
		http:                      "network.listen_addr",
		http + "--tls-cert-file=c --tls-key-file=k": "network.listen_addr",
		http + secret:                        "network.listen_addr",
		raft + "--admin-key-file=a":          "network.raft_addr",
		"--initial-cluster=1=192.0.2.1:9001": "network.raft_addr",
		http + raft:                          "network.listen_addr network.raft_addr",
		http + raft + "--allow-unprotected":  "",
		http + "--admin-key-file=a":          "",
		http + "SCRIBE_ACCESS_ADMIN_KEY=a":   "",
		http + "--tls-cert-file=c --tls-key-file=k --tls-client-ca-file=a": "",
		raft + secret: "",
		raft + secret + "SCRIBE_CLUSTER_TLS=accept": "",
		// These nodes learn later whether the ledger has access keys.
		http + "--join=127.0.0.1:1":            "",
		http + "--restore-from=backup":         "",
		http + raft + "--read-only --bucket=b": "",
	} {
		err := checkPorts(loadSettings(t, settings))
		var named []string
		for _, key := range []string{"network.listen_addr", "network.raft_addr"} {
			if err != nil && strings.Contains(err.Error(), key) {
				named = append(named, key)
			}
		}
		if strings.Join(named, " ") != want {
			t.Errorf("%s: %v", settings, err)
		}
	}
}

func TestSettingsThatExpectLedger(t *testing.T) {
	for setting, source := range map[string]string{
		"SCRIBE_CLUSTER_LEARNER=true":           "--join=127.0.0.1:1",
		"SCRIBE_ARCHIVE_RESTORE_KEYS_FROM=keys": "--restore-from=backup",
		"--last-checkpoint=last":                "--restore-from=backup",
	} {
		if err := checkNewLedger(loadSettings(t, setting)); err == nil {
			t.Errorf("%s is accepted for a new ledger", setting)
		}
		if err := checkNewLedger(loadSettings(t, setting+" "+source)); err != nil {
			t.Errorf("%s %s: %v", setting, source, err)
		}
	}
}

// loadSettings returns the configuration of a node with a new directory, given its flags and variables.
func loadSettings(t *testing.T, settings string) config.Config {
	t.Helper()
	args, environ := []string{"--data-dir", t.TempDir()}, []string(nil)
	for word := range strings.FieldsSeq(settings) {
		if strings.HasPrefix(word, "--") {
			args = append(args, word)
		} else {
			environ = append(environ, word)
		}
	}
	c, err := config.Load(args, environ, config.ReadFile)
	if err != nil {
		t.Fatal(err)
	}
	return c
}
