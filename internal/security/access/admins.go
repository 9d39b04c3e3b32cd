package access

// Value returns the entry value of the named access key, or nil. The caller must not modify it.
func (t *Table) Value(name string) []byte {
	if t == nil {
		return nil
	}
	return t.values[shardOf(name)][name]
}

// Admins returns the entry values of the admin access keys by name. It stops, in the order of the
// names, before their total size exceeds maxBytes. The caller must not modify the values.
func (t *Table) Admins(maxBytes int) map[string][]byte {
	values := make(map[string][]byte)
	for _, k := range t.Keys() {
		if k.Role != Admin {
			continue
		}
		maxBytes -= len(k.Name) + len(t.Value(k.Name))
		if maxBytes < 0 {
			break
		}
		values[k.Name] = t.Value(k.Name)
	}
	return values
}

// WithAdmins returns a table in which the given entry values replace t's admin access keys. If t is
// unprotected, the table has the given prefix.
func (t *Table) WithAdmins(prefix string, values map[string][]byte) *Table {
	next := &Table{prefix: prefix, revision: 1}
	if t != nil {
		*next = *t
	}
	for _, k := range t.Keys() {
		if k.Role == Admin {
			next.setKey(k.Name, nil, true)
		}
	}
	for name, value := range values {
		next.setKey(name, value, true)
	}
	return next
}
