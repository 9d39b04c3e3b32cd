package main

import (
	"strings"
	"testing"
)

func TestImportFromRejectsFlags(t *testing.T) {
	_, cli := newTestCLI(t)
	for args, want := range map[string]string{
		"--from redis x":                                 "must be etcd or qldb-export",
		"--from etcd 127.0.0.1:1 127.0.0.1:2":            "exactly one member",
		"--from qldb-export x --subject a":               "--subject cannot be combined with --from",
		"--from qldb-export x --csv":                     "--csv cannot be combined with --from",
		"--from qldb-export -":                           "cannot read standard input",
		"--from qldb-export x --source-prefix a":         "--source-prefix requires --from etcd",
		"--from etcd 127.0.0.1:1 --source-user a:secret": "takes only a name",
		"--from etcd a:secret@127.0.0.1:1":               "cannot contain a user or password",
	} {
		code, _, stderr := cli.run(strings.Fields("import " + args)...)
		if code != exitUsage || !strings.Contains(stderr, want) || strings.Contains(stderr, "secret") {
			t.Errorf("%s: got status %d and %q, want %q", args, code, stderr, want)
		}
	}
}
