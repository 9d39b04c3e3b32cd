package witness

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"

	"golang.org/x/mod/sumdb/note"
	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/internal/security/cosig"
	"github.com/scribe-ledger/scribe/sign"
)

// newWitnesses returns n fake witnesses.
func newWitnesses(t testing.TB, n int) []*fakeWitness {
	l := newLog(t, 0)
	out := make([]*fakeWitness, n)
	for i := range out {
		out[i] = newFakeWitness(l, fmt.Sprintf("witness.example/%d", i))
	}
	return out
}

// TestExampleOfTheSpecification uses the first example policy in C2SP tlog-policy.
func TestExampleOfTheSpecification(t *testing.T) {
	k := newWitnesses(t, 6)
	l := newLog(t, 0)
	text := "\n# two organisations\nlog " + l.key.Verifier() + "\n\n" +
		"witness X1 " + k[0].verifier() + "\nwitness X2 " + k[1].verifier() + "\n \twitness\tX3  " + k[2].verifier() + " \n" +
		"group X-witnesses 2 X1 X2 X3\n\n" +
		"witness Y1 " + k[3].verifier() + "\nwitness Y2 " + k[4].verifier() + "\nwitness Y3 " + k[5].verifier() + "\n" +
		"group Y-witnesses any Y1 Y2 Y3\n\ngroup X-and-Y all X-witnesses Y-witnesses\nquorum X-and-Y\n"
	p, err := ParsePolicy([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		signed Set
		lacks  string
	}{
		{0b011011, ""},
		{0b100101, ""},
		{0b000111, "X-and-Y has 1 of 2, Y-witnesses has 0 of 1"},
		{0b111001, "X-and-Y has 1 of 2, X-witnesses has 1 of 2"},
		{0, "X-and-Y has 0 of 2, Y-witnesses has 0 of 1, X-witnesses has 0 of 2"},
	} {
		if got := p.Lacks(c.signed); got != c.lacks || p.Satisfied(c.signed) != (c.lacks == "") {
			t.Errorf("%06b: lacks %q, want %q", c.signed, got, c.lacks)
		}
	}
	signed := l.signed(t, 7)
	body, _ := signed.Text()
	if _, err := p.Open(signed.Note); !errors.Is(err, ErrUnsatisfied) {
		t.Errorf("without cosignatures: %v", err)
	}
	full := signed.Note + k[0].cosign(body, 1) + k[2].cosign(body, 2) + k[4].cosign(body, 3)
	if c, err := p.Open(full); err != nil || c.Size != 7 {
		t.Errorf("%v, %v", c, err)
	}
	// A witness counts once, however often it signs.
	if _, err := p.Open(signed.Note + k[0].cosign(body, 1) + k[0].cosign(body, 2) + k[4].cosign(body, 3)); !errors.Is(err, ErrUnsatisfied) {
		t.Errorf("one witness counts twice: %v", err)
	}
	if _, err := p.Open(strings.Replace(full, "— "+origin, "— example.com/other", 1)); !errors.Is(err, sign.ErrUnsigned) {
		t.Errorf("without the log's signature: %v", err)
	}
	// Other implementations can read the note too.
	v, err := note.NewVerifier(l.key.Verifier())
	if err != nil {
		t.Fatal(err)
	}
	if n, err := note.Open([]byte(full), note.VerifierList(v)); err != nil || len(n.UnverifiedSigs) != 3 {
		t.Errorf("%+v, %v", n, err)
	}
}

func TestParsePolicyRejectsInvalidPolicies(t *testing.T) {
	k := newWitnesses(t, 3)
	w := func(name string, i int) string {
		return "witness " + name + " " + k[i].verifier() + " http://127.0.0.1:1\n"
	}
	l := newLog(t, 0).key.Verifier()
	old := []byte(k[0].verifier())
	old[len(k[0].name)+1] ^= 1 // corrupt the key ID
	for name, c := range map[string]struct {
		text  string
		line  int
		words string
	}{
		"empty":                {"", 0, "no quorum line"},
		"no quorum":            {w("a", 0), 0, "no quorum line"},
		"two":                  {"quorum none\nquorum none\n", 2, "already defined on line 1"},
		"unknown":              {w("a", 0) + "quorum b\n", 2, `defines the witness or group "b"`},
		"quorum first":         {"quorum a\n" + w("a", 0), 1, `no earlier line`},
		"words":                {"quorum a b\n", 1, "quorum NAME"},
		"another word":         {"wintess a b\n", 1, `unknown keyword "wintess"`},
		"windows":              {"quorum none\r\n", 1, "carriage return"},
		"control":              {"quorum none\x00\n", 1, "0x00"},
		"a key of a log":       {"witness a " + l + "\n", 1, "a log's key"},
		"a witness as log":     {"log " + k[0].verifier() + "\n", 1, "type 4"},
		"no key":               {"witness a 5f3c\n", 1, "name+id+key"},
		"another id":           {"witness a " + string(old) + "\n", 1, "do not match"},
		"same key":             {w("a", 0) + w("b", 0), 2, `"b" has the same public key as "a"`},
		"same name":            {w("a", 0) + w("a", 1), 2, `the name "a" is already`},
		"none":                 {w("none", 0), 1, "cannot be the name of a witness"},
		"no members":           {w("a", 0) + "group g any\n", 2, "MEMBER"},
		"none as a member":     {w("a", 0) + "group g any none\n", 2, `group "none"`},
		"0 of 1":               {w("a", 0) + "group g 0 a\n", 2, "from 1 to 1"},
		"2 of 1":               {w("a", 0) + "group g 2 a\n", 2, "from 1 to 1"},
		"01":                   {w("a", 0) + "group g 01 a\n", 2, "from 1 to 1"},
		"a member twice":       {w("a", 0) + "group g 2 a a\n", 2, "can count only once"},
		"a member of two":      {w("a", 0) + w("b", 1) + "group g all a b\ngroup h all a g\n", 4, "already a group member on line 3"},
		"a group that is late": {w("a", 0) + "group g any h\ngroup h any a\n", 2, `group "h"`},
		"its own member":       {w("a", 0) + "group g any g\n", 2, `group "g"`},
		"large":                {strings.Repeat("#\n", MaxPolicyBytes), 0, "bytes"},
	} {
		_, err := ParsePolicy([]byte(c.text))
		var wrong *PolicyError
		if !errors.As(err, &wrong) || wrong.Line != c.line || !strings.Contains(err.Error(), c.words) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestPolicyThatDoesNotFitTheLedger(t *testing.T) {
	k, l := newWitnesses(t, 2), newLog(t, 0).key
	parse := func(text string) *Policy {
		p, err := ParsePolicy([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	both := "witness a " + k[0].verifier() + " %s\nwitness b " + k[1].verifier() + "\ngroup g %s a b\nquorum g\n"
	for _, c := range []struct{ url, need, words string }{
		{"https://witness.example/prefix/", "any", ""},
		{"https://witness.example/", "all", `line 4: the quorum cannot be met: no URL to send checkpoints to is given for "b"`},
		{"witness.example", "any", "line 1: the URL of witness \"a\" is not an http"},
		{"ftp://witness.example", "any", "is not an http"},
		{"https://user:hunter2@witness.example", "any", "must not contain a user or password"},
		{"https://witness.example/?key=hunter2", "any", "a query or fragment"},
	} {
		err := parse(fmt.Sprintf(both, c.url, c.need)).Askable()
		if (err == nil) != (c.words == "") || err != nil && (!strings.Contains(err.Error(), c.words) || strings.Contains(err.Error(), "hunter2")) {
			t.Errorf("%s, %s: %v", c.url, c.need, err)
		}
	}
	p := parse("log " + l.Verifier() + "\nquorum none\n")
	for _, origins := range [][]string{nil, {origin}, {"example.com/other", origin}, {origin + "/5f3c"}} {
		if err := p.Names(origins...); err != nil {
			t.Errorf("%q: %v", origins, err)
		}
	}
	if err := parse("quorum none").Names("example.com/other"); err != nil {
		t.Error(err)
	}
	if err := p.Names("example.com/ledger2"); err == nil ||
		!strings.Contains(err.Error(), `line 1: the policy is for the log "example.com/ledger", but this ledger is "example.com/ledger2"`) {
		t.Error(err)
	}
}

// TestQuorumsOfAnyShape compares random policies with a direct evaluation of the specification's
// rules for groups.
func TestQuorumsOfAnyShape(t *testing.T) {
	k := newWitnesses(t, 6)
	rapid.Check(t, func(t *rapid.T) {
		type party struct {
			name      string
			threshold int
			members   []int // indexes into parties; empty for a witness
		}
		var parties []party
		var text strings.Builder
		for i, w := range k {
			parties = append(parties, party{name: fmt.Sprint("w", i)})
			fmt.Fprintf(&text, "witness w%d %s\n", i, w.verifier())
		}
		free := []int{0, 1, 2, 3, 4, 5}
		for g := range rapid.IntRange(0, 4).Draw(t, "groups") {
			n := min(rapid.IntRange(1, 4).Draw(t, "members"), len(free))
			free = rapid.Permutation(free).Draw(t, "order")
			p := party{fmt.Sprint("g", g), rapid.IntRange(1, n).Draw(t, "threshold"), append([]int(nil), free[:n]...)}
			fmt.Fprintf(&text, "group %s %d", p.name, p.threshold)
			for _, m := range p.members {
				text.WriteString(" " + parties[m].name)
			}
			text.WriteString("\n")
			free = append(free[n:], len(parties))
			parties = append(parties, p)
		}
		quorum := rapid.IntRange(0, len(parties)-1).Draw(t, "quorum")
		fmt.Fprintf(&text, "quorum %s\n", parties[quorum].name)
		p, err := ParsePolicy([]byte(text.String()))
		if err != nil {
			t.Fatalf("%v\n%s", err, text.String())
		}
		for signed := range Set(1 << len(k)) {
			var has func(i int) bool
			has = func(i int) bool {
				if len(parties[i].members) == 0 {
					return signed.Has(i)
				}
				n := 0
				for _, m := range parties[i].members {
					if has(m) {
						n++
					}
				}
				return n >= parties[i].threshold
			}
			if want := has(quorum); p.Satisfied(signed) != want || (p.Lacks(signed) == "") != want {
				t.Fatalf("%06b: satisfied %v, lacks %q, want %v\n%s", signed, p.Satisfied(signed), p.Lacks(signed), want, text.String())
			}
		}
	})
}

func FuzzParsePolicy(f *testing.F) {
	k := newWitnesses(f, 2)
	f.Add("log " + newLog(f, 0).key.Verifier() + " https://log.example\nwitness a " + k[0].verifier() + " https://w.example\nwitness b " +
		k[1].verifier() + "\ngroup g 1 a b\nquorum g\n")
	f.Add("quorum none")
	f.Fuzz(func(t *testing.T, text string) {
		p, err := ParsePolicy([]byte(text))
		var wrong *PolicyError
		if err != nil {
			if !errors.As(err, &wrong) || strings.ContainsAny(err.Error(), "\n\r") {
				t.Errorf("%q", err)
			}
			return
		}
		if all := Set(1)<<len(p.Witnesses) - 1; !p.Satisfied(all) {
			t.Errorf("all witnesses together do not satisfy %q", text)
		}
		_ = p.Askable()
		_ = p.Names(origin)
	})
}

// FuzzCosignature searches for accepted lines that the witness did not produce.
func FuzzCosignature(f *testing.F) {
	w, l := newWitnesses(f, 1)[0], newLog(f, 0)
	c := l.signed(f, 7)
	text, _ := c.Text()
	line := w.cosign(text, 1_800_000_000)
	key, err := ParseKey(w.verifier())
	if err != nil {
		f.Fatal(err)
	}
	f.Add(line)
	f.Add(c.Note[len(text)+1:] + line)
	f.Fuzz(func(t *testing.T, lines string) {
		if got, err := key.findCosignature(text, lines); err == nil && got.Line != line {
			t.Errorf("%q is taken for a cosignature", got.Line)
		}
	})
}

// Changing any byte of a cosignature invalidates it.
func TestCosignatureRejectsChangedBytes(t *testing.T) {
	w, l := newWitnesses(t, 1)[0], newLog(t, 0)
	c := l.signed(t, 7)
	text, _ := c.Text()
	line := w.cosign(text, 1_800_000_000)
	key, err := ParseKey(w.verifier())
	if err != nil {
		t.Fatal(err)
	}
	if got, err := key.findCosignature(text, line); err != nil || got.Time.Unix() != 1_800_000_000 || got.Line != line {
		t.Fatal(got, err)
	}
	for i := range line {
		b := []byte(line)
		b[i] ^= 1
		if _, err := key.findCosignature(text, string(b)); err == nil {
			t.Errorf("byte %d changed: %q", i, b)
		}
	}

	// This line has the key's ID, and is too short for a time. A valid line does not make up for it.
	truncated := line[:strings.LastIndexByte(line, ' ')+len(" 12345678")] + "\n"
	if _, err := key.findCosignature(text, line+truncated); err == nil || !strings.Contains(err.Error(), "does not verify") {
		t.Errorf("a truncated cosignature: got %v", err)
	}
}

func TestUnsupportedKeyTypeIsNamed(t *testing.T) {
	for _, c := range []struct {
		kind  byte
		bytes int
		want  string
	}{{6, 1312, "ML-DSA"}, {2, 32, "unsupported key type 2"}, {4, 31, "has 31 bytes"}} {
		key := make([]byte, c.bytes)
		text := fmt.Sprintf("w.example+%08x+%s", cosig.KeyID("w.example", c.kind, key),
			base64.StdEncoding.EncodeToString(append([]byte{c.kind}, key...)))
		if _, err := ParseKey(text); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want an error with %q", err, c.want)
		}
	}
}
