package main

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/server/config"
)

func TestReadLogNeedsItsOwnFile(t *testing.T) {
	dir := t.TempDir()
	c := config.Default()
	c.Node.DataDir, c.Access.AuditFile, c.Log.File = dir, dir+"/audit.log", dir+"/node.log"
	for name, want := range map[string]string{
		dir:                  "cannot be written",
		dir + "/./audit.log": "separate file",
		c.Log.File:           "separate file",
	} {
		c.Access.ReadLogFile = name
		if err := checkConfig(c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", name, err, want)
		}
	}
}
