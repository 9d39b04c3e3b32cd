package httpapi_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/bulk"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A person is a name within a tenant. The values of a person have the keys TENANT/NAME/N.
type person struct{ tenant, name string }

// A modelValue is one version of a key.
type modelValue struct {
	person
	isReadable bool
	isByTenant bool // the tenant's access key has named the subject
	isCurrent  bool // its writer has named the subject while the tenant existed
}

// A tenantModel knows whose each value is, but not which subject it has.
type tenantModel struct {
	t              *testing.T
	rand           *rand.Rand
	admin, backend *caller
	tenants        map[string]*caller
	values         map[string]*modelValue // by content, which is unique
	order          []string               // the contents, as in the ledger
	held           map[string]bool        // by name
	erased         map[person]bool        // with a tenant
	hasTenants     bool
	outcomes       map[string]int
}

// TestErasuresOfTenantsAgainstModel mixes the writes and imports of an admin, a backend and tenants, from
// before and after the tenants exist, with holds and erasures.
func TestErasuresOfTenantsAgainstModel(t *testing.T) {
	for seed := range uint64(6) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			var older olderSegments
			admin := startNode(t, older.apply).as("root", "admin", "")
			m := &tenantModel{t: t, rand: rand.New(rand.NewPCG(seed, 0)), admin: admin, backend: admin.as("backend", "writer", ""),
				tenants: map[string]*caller{"shop": nil, "clinic": nil, "bank": nil},
				values:  map[string]*modelValue{}, held: map[string]bool{}, erased: map[person]bool{}, outcomes: map[string]int{}}
			for step := range 300 {
				if step == 30 {
					if seed%2 == 0 {
						older.seal(admin)
					}
					older.end()
					for _, name := range []string{"shop", "clinic", "bank"} {
						m.tenants[name] = admin.addTenant(name)
					}
					m.hasTenants = true
				}
				p := person{m.pick("shop", "clinic", "bank"), m.pick("ann", "bob", "cy", "di")}
				switch n := m.rand.IntN(100); {
				case n < 70 || !m.hasTenants:
					m.write(p)
				case n < 72:
					admin.want(200, "POST /v1/admin/seal")
				case n < 76:
					m.toggleHold(p.name)
				default:
					m.erase(p)
				}
			}
			for _, outcome := range []string{"complete", "left", "all prefixes", string(client.CodeSubjectAmbiguous)} {
				if m.outcomes[outcome] == 0 {
					t.Errorf("no erasure had the outcome %s: %v", outcome, m.outcomes)
				}
			}
		})
	}
}

func (m *tenantModel) pick(words ...string) string { return words[m.rand.IntN(len(words))] }

func (c *caller) client() *client.Client { return c.connect(client.Options{Key: c.secret}, nil) }

func (m *tenantModel) write(p person) {
	writers := []*caller{m.admin, m.backend}
	if m.hasTenants {
		writers = append(writers, m.tenants[p.tenant], m.tenants[p.tenant])
	}
	w := writers[m.rand.IntN(len(writers))]
	key, value := fmt.Sprintf("%s/%s/%d", p.tenant, p.name, m.rand.IntN(3)), fmt.Sprint("v", len(m.order))
	v := &modelValue{person: p, isReadable: true, isByTenant: w == m.tenants[p.tenant], isCurrent: m.hasTenants}
	switch m.pick("put", "batch", "stream", "import", "inherit") {
	case "put":
		w.put(key, value, p.name)
	case "batch":
		w.want(201, batchOf(putOp(key, value, `,"subject":"`+p.name+`"`)))
	case "stream":
		w.stream("", []string{putOp(key, value, "")}, of(p.name))
	case "import":
		record := fmt.Sprintf(`{"key":%q,"value":%q,"subject":%q}`, key, value, p.name)
		r, err := bulk.Import(m.t.Context(), w.client(), []string{"-"}, bulk.ImportOptions{Stdin: strings.NewReader(record)})
		if testkit.NoError(m.t, err); r.Added+r.Updated == 0 {
			return
		} else if m.erased[p] {
			m.t.Fatalf("an import has brought back %v", p)
		}
	case "inherit":
		if w.open("HEAD /v1/kv/"+key).StatusCode != 200 {
			return
		}
		w.want(201, "PUT /v1/kv/"+key+" "+value)
		v.isByTenant, v.isCurrent = false, false
	}
	m.values[value], m.order = v, append(m.order, value)
}

func (m *tenantModel) toggleHold(name string) {
	if m.held[name] {
		m.admin.admin(200, "release", name)
		m.held[name] = false
	} else if _, err := m.admin.client().Hold(m.t.Context(), client.Subject{Name: name}); !client.IsCode(err, client.CodeSubjectNotFound) {
		testkit.NoError(m.t, err)
		m.held[name] = true
	}
}

// readBack returns the values that have become unreadable.
func (m *tenantModel) readBack() (gone []*modelValue) {
	i := 0
	for _, e := range m.admin.list("GET /v1/entries?from=0") {
		if m.tenants[strings.Split(e.Key, "/")[0]] == nil {
			continue
		}
		v := m.values[m.order[i]]
		if !e.Erased && (!v.isReadable || e.value() != m.order[i]) {
			m.t.Fatalf("got %v, want %s: %+v", e, m.order[i], v)
		} else if e.Erased && v.isReadable {
			v.isReadable, gone = false, append(gone, v)
		}
		i++
	}
	if i != len(m.order) {
		m.t.Fatalf("the ledger has %d of %d values", i, len(m.order))
	}
	return gone
}

func (m *tenantModel) erase(p person) {
	by, s := m.admin, client.Subject{Name: p.name}
	switch m.pick("tenant", "admin", "admin without tenant") {
	case "tenant":
		by = m.tenants[p.tenant]
	case "admin":
		s.Tenant = p.tenant
	default:
		p.tenant = ""
	}
	isCovered := func(v *modelValue) bool { return v.name == p.name && (p.tenant == "" || v.tenant == p.tenant) }
	r, err := by.client().Erase(m.t.Context(), s)
	// An admin who is told that the name is ambiguous insists every second time.
	isEverywhere := client.IsCode(err, client.CodeSubjectAmbiguous) && m.outcomes[string(client.CodeSubjectAmbiguous)] > m.outcomes["all prefixes"]
	hasGuestValue := make(map[string]bool) // by tenant
	if isEverywhere {
		for _, v := range m.values {
			hasGuestValue[v.tenant] = hasGuestValue[v.tenant] || v.isReadable && isCovered(v) && !v.isByTenant
		}
		r, err = by.client().EraseAllPrefixes(m.t.Context(), s)
		m.outcomes["all prefixes"]++
	}
	reached := make(map[string]bool)
	for _, v := range m.readBack() {
		if v.isByTenant || v.isCurrent {
			reached[v.tenant] = true
		}
		isTooWide := len(reached) > 1
		if isEverywhere {
			isTooWide = !hasGuestValue[v.tenant]
		}
		if err != nil || m.held[p.name] || !isCovered(v) || isTooWide {
			m.t.Fatalf("erasing %v (%v) has destroyed %+v", p, err, v)
		}
	}
	isNotFound := client.IsCode(err, client.CodeSubjectNotFound)
	for _, v := range m.values {
		isDue := v.isCurrent && (p.tenant != "" || !v.isByTenant)
		if v.isReadable && isCovered(v) && (err == nil && (r.Left == nil || isDue) || isNotFound && (isDue || strings.Contains(err.Error(), "nothing was written"))) {
			m.t.Fatalf("erasing %v returned %+v, %v, and has left %+v", p, r, err, v)
		}
	}
	switch {
	case client.IsCode(err, client.CodeSubjectAmbiguous) && p.tenant == "":
		m.outcomes[string(client.CodeSubjectAmbiguous)]++
	case isNotFound, client.IsCode(err, client.CodeLegalHold) && m.held[p.name]:
	case err != nil:
		m.t.Fatalf("erasing %v: %v", p, err)
	case r.Left != nil:
		m.outcomes["left"]++
	default:
		m.outcomes["complete"]++
	}
	m.erased[p] = m.erased[p] || err == nil
}
