package access

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

func TestOlderMembersRejectRestrictedKeys(t *testing.T) {
	text, hash := newSecret(t)
	for _, k := range []Key{{Tenant: "shop"}, {Role: Writer, AppendOnly: true, Expires: now.Add(time.Hour)},
		{Role: Writer, AppendOnly: true, AllowAdds: true}} {
		k.Name, k.Secrets = "app", []Secret{{SHA256: hashOf(9)}}
		k.SetTenantDefaults()
		l := newProtectedLedger(t)
		c, err := l.table.Add(k, "", now)
		l.apply(t, c, err)
		c, err = l.table.RotateWithExtracts("app", hash, now, now)
		l.apply(t, c, err)
		who, err := l.table.Authenticate(text, now)
		if got := l.table.Key("app"); err != nil || who.Tenant != k.Tenant || who.AppendOnly != k.AppendOnly || who.AllowAdds != k.AllowAdds ||
			!got.Expires.Equal(k.Expires) || got.Extracts != (k.Prefixes != nil) {
			t.Fatalf("got %+v, %+v, %v", got, who, err)
		}

		var older Key
		if err := json.Unmarshal(c.Value, &older); err != nil {
			t.Fatal(err)
		}
		older.Tenant, older.AppendOnly, older.AllowAdds = "", false, false
		c, err = newChange(c.Prefix, l.table.Revision(), &older)
		l.apply(t, c, errors.Join(err, older.Validate())) // older clients validate their own definition
		if _, err := l.table.Authenticate(text, now); err != ErrExpired {
			t.Errorf("without the unknown fields: %v", err)
		}
	}
}

func TestOlderMembersRejectKeysForOpenTenants(t *testing.T) {
	text, hash := newSecret(t)
	for _, k := range []Key{{}, {AppendOnly: true}, {AppendOnly: true, Expires: now.Add(time.Hour)}} {
		k.Name = "backend"
		k.Role = Writer
		k.OpenTenants = true
		k.Secrets = []Secret{{SHA256: hash}}
		l := newProtectedLedger(t)
		c, err := l.table.Add(k, "", now)
		l.apply(t, c, err)
		who, err := l.table.Authenticate(text, now)
		if err != nil || !who.OpenTenants || !l.table.Key("backend").Expires.Equal(k.Expires) {
			t.Fatalf("got %+v, %+v, %v", l.table.Key("backend"), who, err)
		}

		// To an older member, the fields have names that it does not know.
		c.Value = []byte(strings.ReplaceAll(string(c.Value), "open_tenants", "unknown"))
		c.Basis = l.table.Revision()
		l.apply(t, c, nil)
		if _, err := l.table.Authenticate(text, now); err != ErrExpired {
			t.Errorf("%s: got %v", c.Value, err)
		}
	}
}

func TestAddingATenantDoesNotCopyTheTable(t *testing.T) {
	l := newProtectedLedger(t)
	first := l.table
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	const tenants = 10_000
	for i := range tenants {
		name := "t" + strconv.Itoa(i)
		k := Key{Name: name, Tenant: name, Secrets: []Secret{{SHA256: sha256.Sum256([]byte(name))}}}
		k.SetTenantDefaults()
		c, err := l.table.Add(k, "", now)
		l.apply(t, c, err)
	}
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / tenants; each > 64<<10 {
		t.Errorf("each change allocated %d bytes", each)
	}
	if len(first.Keys()) != 1 || len(l.table.Keys()) != tenants+1 || l.table.Key("T77") == nil {
		t.Errorf("the first table has %d keys, and the last %d", len(first.Keys()), len(l.table.Keys()))
	}
}

func TestTenantPrefixesCannotOverlap(t *testing.T) {
	l, random := newProtectedLedger(t), rand.New(rand.NewPCG(1, 2))
	var held []Key
	for i := range 2000 {
		prefix := strconv.FormatInt(random.Int64N(1<<16)|1<<16, 4)[:5+random.IntN(5)]
		k := Key{Name: "k" + strconv.Itoa(i), Tenant: "t" + strconv.Itoa(i%3), Role: Writer, Certificate: true, Prefixes: []string{prefix}}
		owner, overlaps := "", false
		for _, h := range held {
			isCovered := strings.HasPrefix(prefix, h.Prefixes[0])
			if isCovered {
				owner = h.Tenant
			}
			overlaps = overlaps || h.Tenant != k.Tenant && (isCovered || strings.HasPrefix(h.Prefixes[0], prefix))
		}
		c, err := l.table.Add(k, "", now)
		if got := l.table.TenantOf([]byte(prefix)); got != owner || (err != nil) != overlaps {
			t.Fatalf("%s: got the tenant %q and %v, want %q and overlap %t", prefix, got, err, owner, overlaps)
		}
		if !overlaps {
			l.apply(t, c, err)
			held = append(held, k)
		} else if i%2 == 0 {
			c, err = l.table.Revoke(held[0].Name)
			l.apply(t, c, err)
			held = held[1:]
		}
	}
	for _, k := range slices.Backward(held) {
		c, err := l.table.Revoke(k.Name)
		l.apply(t, c, err)
	}
	if l.table.HasTenants() {
		t.Error("a revoked access key has kept its prefix")
	}
}
