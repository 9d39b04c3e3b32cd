package access

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

var now = time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)

func newSecret(t testing.TB) (string, Hash) {
	t.Helper()
	text, err := NewSecret(rand.NewChaCha8([32]byte{byte(len(t.Name()))}))
	if err != nil {
		t.Fatal(err)
	}
	h, err := HashSecret(text)
	if err != nil {
		t.Fatal(err)
	}
	return text, h
}

// fakeLedger applies changes as the ledger does.
type fakeLedger struct {
	table *Table
	seq   uint64
}

func (l *fakeLedger) apply(t testing.TB, c Change, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	if c.Basis != l.table.Revision() {
		t.Fatalf("revision is %d, the table has %d", c.Basis, l.table.Revision())
	}
	l.table = l.table.With(c.Prefix, l.seq, c.Key, c.Value)
	l.seq++
}

func hashOf(b byte) Hash { return Hash{b} }

func newProtectedLedger(t testing.TB) *fakeLedger {
	l := &fakeLedger{seq: 9}
	c, err := l.table.Add(Key{Name: "root", Role: Admin, Secrets: []Secret{{SHA256: hashOf(1)}}}, "", now)
	l.apply(t, c, err)
	return l
}

// TestKeyLifecycle covers creation, authentication, rotation, revocation and expiry.
func TestKeyLifecycle(t *testing.T) {
	l := newProtectedLedger(t)
	text, hash := newSecret(t)
	c, err := l.table.Add(Key{Name: "orders", Role: Writer, Prefixes: []string{"orders/"}, Expires: now.Add(time.Hour),
		Secrets: []Secret{{SHA256: hash}}}, "", now)
	l.apply(t, c, err)

	for _, typed := range []string{text, strings.ToUpper(text), " " + text + "\n"} {
		who, err := l.table.Authenticate(typed, now)
		if err != nil || who.Name != "orders" || !who.May(Write) || who.May(Operate) || who.May(InspectAll) ||
			!who.Covers([]byte("orders/1")) || who.Covers([]byte("orders")) {
			t.Fatalf("%q: %+v, %v", typed, who, err)
		}
	}
	if _, err := l.table.Authenticate(text, now.Add(time.Hour)); !errors.Is(err, ErrExpired) {
		t.Errorf("an hour later: %v", err)
	}
	// Change the first character: the last one carries only one bit of the secret.
	other := secretMark + "a" + text[len(secretMark)+1:]
	if other == text {
		other = secretMark + "b" + text[len(secretMark)+1:]
	}
	if _, err := l.table.Authenticate(other, now); !errors.Is(err, ErrUnknown) && !errors.Is(err, ErrSecret) {
		t.Errorf("another secret: %v", err)
	}

	c, err = l.table.Rotate("Orders", hashOf(7), now.Add(time.Minute), now)
	l.apply(t, c, err)
	if _, err := l.table.Authenticate(text, now.Add(59*time.Second)); err != nil {
		t.Errorf("within the overlap: %v", err)
	}
	if _, err := l.table.Authenticate(text, now.Add(time.Minute)); !errors.Is(err, ErrExpired) {
		t.Errorf("after the overlap: %v", err)
	}

	before := l.table
	c, err = l.table.Revoke("ORDERS")
	l.apply(t, c, err)
	if _, err := l.table.Authenticate(text, now); !errors.Is(err, ErrUnknown) {
		t.Errorf("revoked: %v", err)
	}
	if _, err := before.Authenticate(text, now); err != nil {
		t.Errorf("a revocation changed the table before it: %v", err)
	}
}

// TestDecodeSecretMatchesBase32 compares decodeSecret with the standard decoder.
func TestDecodeSecretMatchesBase32(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.StringMatching(`[a-z2-7]{52}`).Draw(t, "text")
		want, err := secretText.DecodeString(strings.ToUpper(text))
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range []string{text, strings.ToUpper(text)} {
			if h, err := HashSecret(secretMark + s); err != nil || h != sha256.Sum256(want) {
				t.Fatalf("%s: %x, %v", s, h, err)
			}
		}
		at := rapid.IntRange(0, 51).Draw(t, "at")
		bad := rapid.SampledFrom([]string{"0", "1", "8", "=", "-", "\x12", "\n", "[", "@"}).Draw(t, "bad")
		if _, err := HashSecret(secretMark + text[:at] + bad + text[at+1:]); !errors.Is(err, ErrSecret) {
			t.Fatalf("%q was accepted", bad)
		}
	})
}

func TestRejectedChanges(t *testing.T) {
	l := newProtectedLedger(t)
	good := Key{Name: "k", Role: Reader, Secrets: []Secret{{SHA256: hashOf(3)}}}
	for name, c := range map[string]struct {
		spoil func(*Key)
		want  string
	}{
		"no name":          {func(k *Key) { k.Name = "" }, "no name"},
		"colon":            {func(k *Key) { k.Name = "a:b" }, "letters, digits"},
		"secret as name":   {func(k *Key) { k.Name, _ = newSecret(t) }, "looks like a secret"},
		"role":             {func(k *Key) { k.Role = "king" }, "invalid role"},
		"empty prefix":     {func(k *Key) { k.Prefixes = []string{""} }, "prefix is empty"},
		"operator, prefix": {func(k *Key) { k.Role, k.Prefixes = Operator, []string{"a"} }, "whole ledger"},
		"expired":          {func(k *Key) { k.Expires = now }, "expired"},
		"twice":            {func(k *Key) { k.Name = "ROOT" }, ErrExists.Error() + ", written root"},
		"no secret":        {func(k *Key) { k.Secrets = nil }, "neither"},
		"same secret":      {func(k *Key) { k.Secrets = []Secret{{SHA256: hashOf(1)}} }, "has this secret"},

		"long name":          {func(k *Key) { k.Name = strings.Repeat("n", MaxNameBytes+1) }, "name can have at most"},
		"many prefixes":      {func(k *Key) { k.Prefixes = slices.Repeat([]string{"a"}, MaxPrefixes+1) }, "key can have at most"},
		"long prefix":        {func(k *Key) { k.Prefixes = []string{strings.Repeat("p", MaxPrefixBytes+1)} }, "prefix can have at most"},
		"binary prefix":      {func(k *Key) { k.Prefixes = []string{"\xff"} }, "not UTF-8"},
		"neighbors of all":   {func(k *Key) { k.NeighborProofs = true }, "access keys with prefixes"},
		"appending reader":   {func(k *Key) { k.AppendOnly = true }, "can be append-only"},
		"adds alone":         {func(k *Key) { k.Role, k.AllowAdds = Writer, true }, "option of append-only"},
		"subjects of all":    {func(k *Key) { k.ManageSubjects = true }, "manage subjects"},
		"open, reader":       {func(k *Key) { k.OpenTenants = true }, "limited to open tenants"},
		"tenant, no prefix":  {func(k *Key) { k.Tenant = "shop" }, "must have a prefix"},
		"tenant's name":      {func(k *Key) { k.Tenant, k.Prefixes = "a:b", []string{"a/"} }, "invalid tenant"},
		"tenant, neighbors":  {func(k *Key) { k.Tenant, k.Prefixes, k.NeighborProofs = "shop", []string{"a/"}, true }, "reveal the keys"},
		"tenant, reserved":   {func(k *Key) { k.Tenant, k.Prefixes = "shop", []string{DefaultPrefix[:1]} }, "overlaps the reserved"},
		"tenant in reserved": {func(k *Key) { k.Tenant, k.Prefixes = "shop", []string{DefaultPrefix + "a/"} }, "overlaps the reserved"},
	} {
		k := good
		c.spoil(&k)
		if _, err := l.table.Add(k, "", now); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := l.table.Add(good, "", now); err != nil {
		t.Errorf("the good one: %v", err)
	}
	if _, err := (*Table)(nil).Add(good, "", now); !errors.Is(err, ErrNotAdmin) {
		t.Errorf("a reader as first key: %v", err)
	}
	admin := Key{Name: "root", Role: Admin, Secrets: good.Secrets}
	for _, prefix := range []string{"system", strings.Repeat("p", MaxPrefixBytes) + "/"} {
		if _, err := (*Table)(nil).Add(admin, prefix, now); err == nil || !strings.Contains(err.Error(), "must end with /") {
			t.Errorf("the reserved prefix %.10q: %v", prefix, err)
		}
	}
	if _, err := (*Table)(nil).CreateTenant(&Tenant{Name: "shop", Prefixes: []string{"shop/"}}); err == nil ||
		!strings.Contains(err.Error(), "require a protected ledger") {
		t.Errorf("a tenant before the first key: %v", err)
	}
	if _, err := l.table.Revoke("root"); !errors.Is(err, ErrLastAdmin) {
		t.Errorf("the last admin: %v", err)
	}
	if _, err := l.table.Rotate("root", hashOf(1), now, now); !errors.Is(err, errSecretInUse) {
		t.Errorf("a secret that is in use: %v", err)
	}
	if _, err := l.table.Revoke("nobody"); !errors.Is(err, ErrNoKey) {
		t.Errorf("Revoke of an unknown access key: err = %v", err)
	}
}

// TestKeysTakeBoundedSpace checks that the access keys fit in a manifest whatever their prefixes.
func TestKeysTakeBoundedSpace(t *testing.T) {
	l := newProtectedLedger(t)
	large := make([]string, MaxPrefixes)
	for i := range large {
		// six bytes each when JSON-encoded
		large[i] = string(rune('a'+i%26)) + strings.Repeat("<", MaxPrefixBytes-1)
	}
	for i := range MaxKeys {
		c, err := l.table.Add(Key{Name: "k" + strconv.Itoa(i), Role: Reader, Prefixes: large, Secrets: []Secret{{SHA256: Hash{2, byte(i), byte(i >> 8)}}}}, "", now)
		if errors.Is(err, ErrTooMany) {
			return
		}
		if l.apply(t, c, err); l.table.totalBytes > 2*maxKeysBytes {
			break
		}
	}
	t.Errorf("%d keys take %d bytes", l.table.count, l.table.totalBytes)
}

// TestSpans checks that Spans agrees with Covers for each key in a range.
func TestSpans(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.StringOfN(rapid.SampledFrom([]rune{'a', 'b', 'c'}), 1, 3, -1)
		p := &Principal{Prefixes: normalizePrefixes(rapid.SliceOfN(text, 0, 4).Draw(t, "prefixes"))}
		whole := Span{Start: []byte(text.Draw(t, "start"))}
		if rapid.Bool().Draw(t, "bounded") {
			whole.End = []byte(text.Draw(t, "end"))
		}
		within := func(s Span, k []byte) bool {
			return bytes.Compare(k, s.Start) >= 0 && (s.End == nil || bytes.Compare(k, s.End) < 0)
		}
		spans := p.Spans(whole)
		for range 20 {
			k := []byte(text.Draw(t, "key"))
			in := 0
			for _, s := range spans {
				if within(s, k) {
					in++
				}
			}
			if want := within(whole, k) && p.Covers(k); in > 1 || (in == 1) != want {
				t.Fatalf("%q lies in %d spans of %q with prefixes %q, covered %v", k, in, whole, p.Prefixes, want)
			}
		}
	})
}

func TestRedact(t *testing.T) {
	secret, _ := newSecret(t)
	for text, want := range map[string]string{
		"": "", "orders": "orders", "scribe_": "scribe_", "scribe_orders": "scribe_orders", secret: "scribe_…",
		"a " + strings.ToUpper(secret) + ", " + secret[:30]: "a SCRIBE_…, scribe_…", "\xff\u0130scribe_" + secret[7:]: "\xff\u0130scribe_…",
	} {
		if got := Redact(text); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

func TestAfter(t *testing.T) {
	for prefix, want := range map[string][]byte{"a": []byte("b"), "a\xff": []byte("b"), "\xff\xff": nil, "": nil} {
		if got := After(prefix); !bytes.Equal(got, want) {
			t.Errorf("After(%q) = %q, want %q", prefix, got, want)
		}
	}
}

func TestTableRoundTrip(t *testing.T) {
	l := newProtectedLedger(t)
	for i := range 20 {
		c, err := l.table.Add(Key{Name: "k" + string(rune('a'+i)), Role: Roles()[i%3], Prefixes: []string{"p"},
			Secrets: []Secret{{SHA256: hashOf(byte(10 + i))}}}, "", now)
		l.apply(t, c, err)
	}
	// An access key written by a later version grants nothing but is preserved.
	l.table = l.table.With(DefaultPrefix, 99, []byte(DefaultPrefix+"keys/later"), []byte(`{"name":"later","role":"wizard"}`))
	b := l.table.Encode()
	back, err := Decode(b)
	if err != nil || !reflect.DeepEqual(back.Keys(), l.table.Keys()) || !bytes.Equal(back.Encode(), b) || len(back.Keys()) != 21 {
		t.Fatalf("%d keys come back, %v", len(back.Keys()), err)
	}
	for cut := 1; cut < len(b); cut++ {
		if _, err := Decode(b[:cut]); !errors.Is(err, ErrMalformed) {
			t.Fatalf("%d of %d bytes decode: %v", cut, len(b), err)
		}
	}
	if open, err := Decode(nil); open != nil || err != nil {
		t.Errorf("no bytes: %v, %v", open, err)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(newProtectedLedger(f).table.Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		table, err := Decode(b)
		if err != nil || table == nil {
			return
		}
		again, err := Decode(table.Encode())
		if err != nil || !reflect.DeepEqual(again, table) {
			t.Fatalf("%+v comes back as %+v, %v", table, again, err)
		}
	})
}

// TestRolePermissions checks that no role grants the zero permission and that only data roles can
// read values.
func TestRolePermissions(t *testing.T) {
	for _, r := range Roles() {
		p := &Principal{Role: r}
		if p.May(0) {
			t.Errorf("%s grants the zero permission", r)
		}
		if sees := p.May(Read); sees != slices.Contains([]Role{Reader, Writer, Admin}, r) {
			t.Errorf("%s reads values: %v", r, sees)
		}
		if sees := p.May(ReadStored); sees != (p.May(Read) || r == Confirmer) {
			t.Errorf("%s reads stored values: %v", r, sees)
		}
	}
}

func TestInvalidHashes(t *testing.T) {
	for _, text := range []string{strings.Repeat("0", 62), strings.Repeat("0", 66), strings.Repeat("x", 64)} {
		if err := new(Hash).UnmarshalText([]byte(text)); err == nil || !strings.Contains(err.Error(), "invalid SHA-256") {
			t.Errorf("%s: %v", text, err)
		}
	}
}
