package forward

import (
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestLinesDescribeEntriesAndErasures(t *testing.T) {
	t.Parallel()
	const person, secret = "Ann Example", "lives at Elm Street"

	for _, c := range []struct {
		name         string
		key          string
		flags        []string
		completeness string
		subjectValue string // the field in place of a value with a subject
	}{
		{"a key with prefixes", "siem", nil, "signed", `"omitted":"subject"`},
		{"an unlimited key", "alice", nil, "proven", `"omitted":"subject"`},
		{"subject values", "siem", []string{"--subject-values"}, "signed", `"value":"` + secret + `"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			l, r := startLedger(t), startReceiver(t)
			l.MustRun("index", "add", "by-kind", "--prefix", "acme/", "--field", "kind")
			forwarder := l.startForwarder(r, append(c.flags, "--access-key-file", l.File(c.key))...)

			_, err := l.admin.Batch(t.Context(), []client.BatchOp{
				{Op: client.OpPut, Key: "acme/text", Value: []byte("{\"kind\":\"<a>\"}\n")},
				{Op: client.OpPut, Key: "other/hidden", Value: []byte("1")},
				{Op: client.OpPut, Key: "acme/\xff", Value: []byte{0xfe}},
				{Op: client.OpPut, Key: "acme/ann", Value: []byte(secret), Subject: person},
			}, "")
			testkit.NoError(t, err)
			r.await(3)
			l.MustRun("seal")
			l.MustRun("del", "acme/text")
			l.MustRun("erase", person, "--yes")

			lines := r.await(5)
			subject := `"subject_id":"` + lines[2].Get("subject_id").String() + `"`
			wanted := [][]string{
				{`"op":"put"`, `"writer":"alice"`, `"key":"acme/text"`, `"value":"{\"kind\":\"<a>\"}\n"`},
				{`"key_b64":"` + base64.StdEncoding.EncodeToString([]byte("acme/\xff")) + `"`, `"value_b64":"/g=="`},
				{`"key":"acme/ann"`, c.subjectValue},
				{`"op":"delete"`, `"key":"acme/text"`},
				{`"op":"erasure"`, subject},
			}
			for i, fields := range wanted {
				fields = append(fields, `"completeness":"`+c.completeness+`"`, fmt.Sprintf(`"id":"%d-`, lines[i].Get("seq").Int()))
				for _, field := range fields {
					if !strings.Contains(lines[i].Raw, field) {
						t.Errorf("line %d lacks %s: %s", i, field, lines[i].Raw)
					}
				}
			}

			// Any further field could be a subject's name or salt.
			fields := slices.Sorted(maps.Keys(lines[2].Map()))
			valueField := strings.Split(c.subjectValue, `"`)[1]
			wantFields := []string{"batch", "completeness", "id", "key", "op", "seq", "subject_id", "time", "writer", valueField}
			slices.Sort(wantFields)
			if !slices.Equal(fields, wantFields) {
				t.Errorf("a value with a subject has the fields %q, want %q", fields, wantFields)
			}

			forwarder.Stop()
			if got := r.received(); len(got) != len(wanted) || strings.Contains(fmt.Sprint(got), person) {
				t.Errorf("the receiver has got %v", got)
			}
			if log := forwarder.Log.String(); strings.Contains(log, "acme/") || strings.Contains(log, secret) {
				t.Errorf("the log names a key or a value:\n%s", log)
			}
		})
	}
}

func TestOwnEntriesAreSentOnlyOnRequest(t *testing.T) {
	t.Parallel()
	l := startLedger(t)
	l.MustRun("seal")
	l.put(1, "last")

	everything := startReceiver(t)
	withoutPrefix := l.command(everything, "--access-key-file", l.File("alice"))
	withoutPrefix.Args = slices.DeleteFunc(withoutPrefix.Args, func(arg string) bool { return arg == "--prefix" || arg == "acme/" })
	e2e.LaunchProgram(t, withoutPrefix)
	everything.wantKeys("last")

	audit := startReceiver(t)
	l.startForwarder(audit, "--prefix", "scribe/audit/", "--access-key-file", l.File("alice"), "--position", l.position+"2")
	if keys := fieldOf(audit.await(2), "key"); !strings.HasSuffix(keys[1], "/siem") {
		t.Errorf("got the keys %q, want those of the access keys alice and siem", keys)
	}
}

func TestClosedTenantsErasuresArrive(t *testing.T) {
	t.Parallel()
	l, r := startLedger(t), startReceiver(t)
	l.Add("acme-app", "--tenant", "acme")
	l.startForwarder(r)

	for _, person := range []string{"ann", "ben"} {
		l.MustRun("put", "acme/"+person, "1", "--subject", person, "--access-key-file", l.File("acme-app"))
	}
	l.MustRun("put", "other/cat", "1", "--subject", "cat")
	l.MustRun("erase", "cat", "--yes")
	l.MustRun("tenant", "close", "acme", "--yes")

	lines := r.await(4)
	written, erased := fieldOf(lines[:2], "subject_id"), fieldOf(lines[2:], "subject_id")
	slices.Sort(written)
	slices.Sort(erased)
	if !slices.Equal(written, erased) || lines[3].Get("op").String() != "erasure" {
		t.Errorf("got %v, want two puts and their erasures", lines)
	}
}
