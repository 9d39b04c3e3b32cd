package access

import "maps"

// Value returns the entry value of the named access key, or nil. The caller must not modify it.
func (t *Table) Value(name string) []byte {
	if t == nil {
		return nil
	}
	return t.values[name]
}

// Admins returns the entry values of the admin access keys by name. It stops, in the order of the
// names, before their total size exceeds maxBytes. The caller must not modify the values.
func (t *Table) Admins(maxBytes int) map[string][]byte {
	values := make(map[string][]byte)
	for _, k := range t.Keys() {
		if k.Role != Admin {
			continue
		}
		if maxBytes -= len(k.Name) + len(t.values[k.Name]); maxBytes < 0 {
			break
		}
		values[k.Name] = t.values[k.Name]
	}
	return values
}

// WithAdmins returns a table in which the given entry values replace t's admin access keys. If t is
// unprotected, the table has the given prefix.
func (t *Table) WithAdmins(prefix string, values map[string][]byte) *Table {
	next := &Table{prefix: prefix, revision: 1, values: map[string][]byte{}, keys: map[string]*parsedKey{}, secrets: map[Hash]*parsedKey{}}
	if t != nil {
		next = &Table{prefix: t.prefix, revision: t.revision, values: maps.Clone(t.values), keys: maps.Clone(t.keys), secrets: maps.Clone(t.secrets)}
	}
	for _, k := range t.Keys() {
		if k.Role == Admin {
			next.setKey(k.Name, nil)
		}
	}
	for name, value := range values {
		next.setKey(name, value)
	}
	return next
}
