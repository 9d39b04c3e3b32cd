package httpapi

import (
	"net/http"
	"testing"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

func TestSubjectHeadersAreTheDefaultForPuts(t *testing.T) {
	forAlice := http.Header{subjectHeader: {"alice"}}
	optOut := http.Header{noSubjectHeader: {"1"}}
	put := ledger.WriteOp{Op: tlog.OpPut}
	putForBob := ledger.WriteOp{Op: tlog.OpPut, Subject: "bob"}
	plainPut := ledger.WriteOp{Op: tlog.OpPut, NoSubject: true}
	add := ledger.WriteOp{Op: tlog.OpPut, Add: new(command.Add)}
	for _, c := range []struct {
		name   string
		header http.Header
		op     ledger.WriteOp
		want   defaultSubject
	}{
		{"without a header, the key decides", nil, put, defaultSubject{}},
		{"the header names a put's subject", forAlice, put, defaultSubject{name: "alice"}},
		{"the header opts out for a put", optOut, put, defaultSubject{optsOut: true}},
		{"a put's subject overrides the header's", forAlice, putForBob, defaultSubject{name: "bob"}},
		{"a put's subject overrides opting out", optOut, putForBob, defaultSubject{name: "bob"}},
		{"a put can opt out of the header", forAlice, plainPut, defaultSubject{optsOut: true}},
		{"an add gets no subject", forAlice, add, defaultSubject{}},
		{"an add does not opt out", optOut, add, defaultSubject{}},
		{"a delete gets no subject", forAlice, ledger.WriteOp{Op: tlog.OpDelete}, defaultSubject{}},
	} {
		d, err := parseSubjectHeaders(c.header)
		d.applyTo(&c.op)
		got := defaultSubject{name: c.op.Subject, optsOut: c.op.NoSubject}
		if err != nil || got != c.want {
			t.Errorf("%s: got %+v, %v; want %+v", c.name, got, err, c.want)
		}
	}
}
