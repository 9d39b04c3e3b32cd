package writeplan

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

// storedSubjects has the subject of each key's newest put in the ledger that the tests assume.
// Other keys have none. The tenant acme has the prefix "acme/".
var storedSubjects = map[string]string{
	"profile":      "alice",
	"erased":       "alice", // and the value was erased
	"missing":      "alice", // and the key store lacks the encryption key
	"acme/profile": "alice of acme",
	"acme/older":   "alice", // written before the tenant was added
}

func TestSubjectOfAPut(t *testing.T) {
	for _, c := range []struct {
		name  string
		given string // see newPlan and parseCommand
		ops   string
		want  string // for each op, or for the whole command
	}{
		// Puts that decide for themselves.
		{name: "a put names its subject",
			ops: "put new for bob", want: "bob"},
		{name: "a named subject replaces that of the key",
			ops: "put profile for bob", want: "bob"},
		{name: "a subject can be named again after its erasure",
			ops: "put erased for alice", want: "alice"},
		{name: "a put can opt out, also after an erasure and under a tenant's prefix",
			ops:  "put profile no-subject; put erased no-subject; put acme/profile no-subject",
			want: "plain; plain; plain"},

		// Inheritance.
		{name: "a key without a subject stays unencrypted",
			ops: "put new", want: "plain"},
		{name: "each put inherits the subject of its own key",
			ops: "put new; put other for bob; put profile", want: "plain; bob; alice"},
		{name: "an erased subject is not inherited, and the whole command fails",
			ops: "put profile; put erased", want: "op 1 rejected: that subject was erased"},
		{name: "a subject without its encryption key is not inherited",
			ops: "put missing", want: "op 0 rejected: the key store lacks that subject's key"},
		{name: "a node without a key store does not fall back to plaintext",
			given: "no-key-store", ops: "put profile",
			want: "op 0 rejected: this node has no key store"},
		{name: "the longest content type that fits in an envelope",
			ops: "put profile longest-type", want: "alice"},
		{name: "a longer content type",
			ops:  "put profile too-long-type",
			want: "op 0 rejected: the content type of a value with a subject can have at most 114 bytes"},

		// Several ops on one key.
		{name: "a put inherits from the last earlier put",
			ops:  "put profile; put profile for bob; put profile; put profile for carol; put profile",
			want: "alice; bob; bob; carol; carol"},
		{name: "opting out also holds for the later puts",
			ops: "put profile no-subject; put profile", want: "plain; plain"},
		{name: "a delete changes no subject",
			ops:  "delete profile; put profile; put new for bob; delete new; put new",
			want: "deleted; alice; bob; deleted; bob"},
		{name: "an earlier put hides an erased subject",
			ops: "put erased for bob; put erased", want: "bob; bob"},
		{name: "ciphertext is stored as it is, and passes its subject on",
			ops: "put profile ciphertext; put profile", want: "as sent; dave"},

		// Adds.
		{name: "an add is never encrypted",
			ops: "add new", want: "plain"},
		{name: "an add cannot drop a subject",
			ops: "add profile", want: "op 0 rejected: add"},
		{name: "an add sees the subject of an earlier put",
			ops: "put new for bob; add new", want: "op 1 rejected: add"},
		{name: "an add can follow a put that opts out",
			ops: "put profile no-subject; add profile", want: "plain; plain"},
		{name: "an add is reported before any other rejected put",
			ops: "put erased; add profile", want: "op 1 rejected: add"},

		// Tenants.
		{name: "a tenant's access key names its tenant's subject, also in a retry",
			given: "tenant retry-of-older", ops: "put acme/new for alice", want: "alice of acme"},
		{name: "a tenant's put needs no subject",
			given: "tenant", ops: "put acme/new", want: "plain"},
		{name: "for a writer without a tenant, the key's prefix decides",
			ops:  "put acme/new for alice; put acme/new; put new for alice",
			want: "alice of acme; alice of acme; alice"},
		{name: "in a retry, the envelopes of the first attempt decide",
			given: "retry-of-older",
			ops:   "put acme/profile for alice; put acme/profile for bob; put acme/new for alice",
			want:  "alice of acme; bob; alice"},
		{name: "an inherited subject keeps its tenant",
			given: "retry-of-older", ops: "put acme/profile", want: "alice of acme"},
		{name: "an inherited subject gains no tenant from the writer or the prefix",
			given: "tenant", ops: "put acme/older", want: "alice"},

		// Facts about the whole command.
		{name: "a retry is neither encrypted nor rejected",
			given: "key-used", ops: "put erased", want: "retry"},
		{name: "a run with a retried op is sent again op by op",
			given: "claim-used", ops: "put new for bob", want: "mismatch"},
		{name: "a write that excludes an erasure stores nothing",
			given: "excludes-erasure", ops: "put erased for alice", want: "op 0 rejected: erased"},
	} {
		plan, cmd := newPlan(t, c.given, 1), parseCommand(c.given, c.ops)
		sent := fmt.Sprint(cmd.Ops)
		plan.Decide(cmd, lookUpFacts(c.given, cmd))
		if got := describeWrite(plan, plan.Writes[0]); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", c.name, got, c.want)
		}
		if fmt.Sprint(cmd.Ops) != sent {
			t.Errorf("%s: the caller's command has changed, so it cannot be planned again", c.name)
		}
	}
}

func TestWriteReportsInheritance(t *testing.T) {
	for _, c := range []struct {
		given, ops string
		want       bool
	}{
		{ops: "put profile", want: true},
		{ops: "put new for bob; put new", want: true},
		{ops: "put profile for alice", want: false},
		{ops: "put profile; put erased", want: false},
	} {
		plan, cmd := newPlan(t, c.given, 1), parseCommand(c.given, c.ops)
		plan.Decide(cmd, lookUpFacts(c.given, cmd))
		if got := plan.Writes[0].Inherits; got != c.want {
			t.Errorf("%s %s: Inherits is %v", c.given, c.ops, got)
		}
	}
}

// newPlan returns an empty plan for a node that given describes, with the words
// "no-key-store" and "retry-of-older".
func newPlan(t *testing.T, given string, chainLength int) *Plan {
	t.Helper()
	var table *access.Table
	for i, key := range []access.Key{
		{Name: "root", Role: access.Admin, Secrets: []access.Secret{{SHA256: access.Hash{1}}}},
		{Name: "app", Tenant: "acme", Certificate: true},
	} {
		key.SetTenantDefaults()
		change, err := table.Add(key, "", time.Now())
		if err != nil {
			t.Fatal(err)
		}
		table = table.With(change.Prefix, uint64(i), change.Key, change.Value)
	}
	planner := new(Planner)
	if !strings.Contains(given, "no-key-store") {
		planner.Keys = new(subject.Keys)
	}
	plan := &Plan{Planner: planner, revision: 1, access: table, chainLength: chainLength}
	if strings.Contains(given, "retry-of-older") {
		plan.tenants.kept = map[namedPut]string{{key: "acme/profile", subject: "alice"}: "acme"}
	} else {
		plan.tenants.table = table
	}
	return plan
}

// parseCommand returns a command of a writer that given describes, with the word "tenant".
// Semicolons separate its ops.
func parseCommand(given, ops string) *ledger.Command {
	cmd := new(ledger.Command)
	if strings.Contains(given, "tenant") {
		cmd.Tenant = "acme"
	}
	for text := range strings.SplitSeq(ops, "; ") {
		words := strings.Fields(text)
		op := ledger.WriteOp{Op: tlog.OpPut, Key: []byte(words[1])}
		switch words[0] {
		case "delete":
			op.Op = tlog.OpDelete
		case "add":
			op.Add = new(command.Add)
		}
		for i, word := range words {
			switch word {
			case "for":
				op.Subject = words[i+1]
			case "no-subject":
				op.NoSubject = true
			case "ciphertext":
				envelope := erasure.Envelope{Key: keyIDOf("dave")}
				op.ContentType = envelope.Encode()
			case "longest-type":
				op.ContentType = strings.Repeat("x", erasure.MaxContentTypeBytes)
			case "too-long-type":
				op.ContentType = strings.Repeat("x", erasure.MaxContentTypeBytes+1)
			case "if-absent":
				op.Conditions = []ledger.Condition{{Kind: ledger.IfNoneMatch, Any: true}}
			}
		}
		cmd.Ops = append(cmd.Ops, op)
	}
	return cmd
}

// keyIDOf returns the id of an encryption key that spells out the subject's description.
func keyIDOf(description string) erasure.KeyID {
	id := erasure.KeyID{Generation: 1}
	copy(id.Subject[:], description)
	return id
}

func describeKeyID(id erasure.KeyID) string {
	return strings.TrimRight(string(id.Subject[:]), "\x00")
}

// lookUpFacts replaces Plan.LookUp, and reads storedSubjects instead of a ledger and a key store.
func lookUpFacts(given string, cmd *ledger.Command) Facts {
	var stored []ledger.KeySubject
	for _, op := range cmd.Ops {
		if !op.CanInherit() {
			continue
		}
		var found ledger.KeySubject
		if description, ok := storedSubjects[string(op.Key)]; ok {
			found.Key = keyIDOf(description)
		}
		stored = append(stored, found)
	}
	f := Facts{
		isIdempotencyKeyUsed: strings.Contains(given, "key-used"),
		isClaimUsed:          strings.Contains(given, "claim-used"),
		sources:              findSources(cmd.Ops, stored),
	}
	if strings.Contains(given, "excludes-erasure") {
		f.erased = &ledger.SubjectError{NamesErased: true}
	}
	for i := range f.sources {
		s := &f.sources[i]
		if s.name != "" {
			continue
		}
		switch string(cmd.Ops[s.index].Key) {
		case "erased":
			s.isErased = true
		case "missing":
			s.isMissing = true
		default:
			name, _, _ := strings.Cut(describeKeyID(s.id), " of ")
			s.key = &subject.Key{ID: s.id, Name: name}
		}
	}
	return f
}

func describeWrite(plan *Plan, w Write) string {
	if e, ok := errors.AsType[*ledger.SubjectError](w.Err); ok {
		return fmt.Sprintf("op %d rejected: %s", e.OpIndex, cmp.Or(e.Reason, "erased"))
	}
	if e, ok := errors.AsType[*ledger.AddError](w.Err); ok {
		return fmt.Sprintf("op %d rejected: add", e.OpIndex)
	}
	if errors.Is(w.Err, ErrRetry) {
		return "retry"
	}
	if errors.Is(w.Err, ledger.ErrIdempotencyMismatch) {
		return "mismatch"
	}
	var ops []string
	for i := range w.Cmd.Ops {
		ops = append(ops, describeOp(plan, w.Cmd, &w.Cmd.Ops[i]))
	}
	return strings.Join(ops, "; ")
}

// describeOp returns the subject for which Plan.Encrypt would encrypt op.
func describeOp(plan *Plan, cmd *ledger.Command, op *ledger.WriteOp) string {
	switch {
	case !op.IsPut():
		return "deleted"
	case erasure.IsEnvelope(op.ContentType):
		return "as sent"
	case op.Subject == "":
		return "plain"
	case plan.inherited[op] != nil:
		return describeKeyID(plan.inherited[op].ID)
	}
	if tenant := plan.tenants.tenantOf(cmd, op); tenant != "" {
		return op.Subject + " of " + tenant
	}
	return op.Subject
}
