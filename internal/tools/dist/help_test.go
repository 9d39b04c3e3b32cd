package main

import (
	"strings"
	"testing"
)

func TestRoffJoinsWrappedFlags(t *testing.T) {
	got := roff("CSV Syntax Flags:\n  --a FILE   like\n             --b, but more\n  --id N    SCRIBE_ID\n        the\n        id\n")
	want := `.SH CSV SYNTAX FLAGS|.TP|\fB\-\-a FILE\fR|like \-\-b, but more|.TP|\fB\-\-id N, $SCRIBE_ID\fR|the id|`
	if got = strings.ReplaceAll(got, "\n", "|"); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestManPageHasGlobalFlagsAndTopics(t *testing.T) {
	shared := sharedHelp{
		globalFlags: "Global Flags:\n  --json   print JSON\n",
		topics:      map[string]string{"proofs": "Essay.\n\nExamples:\n  a\n", "other": "Unrelated.\n"},
	}
	help := "Text.\n\nMore help: scribe help proofs\n\nUsage:\n  u\n\nUse \"scribe --help\" for the global flags, such as --json.\n"

	got := roff(shared.expand(help))
	want := `Text.|.SH USAGE|.nf|u|.fi|.SH GLOBAL FLAGS|.TP|\fB\-\-json\fR|print JSON|.SH PROOFS|Essay.|.PP|.nf|a|.fi|`
	if got = strings.ReplaceAll(got, "\n", "|"); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
