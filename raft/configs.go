package raft

import "slices"

// A configEntry is a configuration and the index of its log entry. The latest one in the log is in
// effect, whether or not it is committed (Raft §6). If its entry is truncated, the previous one
// takes effect again.
type configEntry struct {
	index   uint64 // the snapshot index, for the oldest known configuration
	members Membership
}

// loadConfigs loads the snapshot's configuration and those in the log after it.
func (c *Core) loadConfigs(snap Snapshot, reader LogReader) error {
	c.configs = []configEntry{{index: snap.Index, members: snap.Members}}
	c.members = snap.Members
	entries, err := reader.MembersEntries()
	if err != nil {
		return err
	}
	for len(entries) > 0 && entries[0].Index <= snap.Index {
		entries = entries[1:]
	}
	return c.applyConfigEntries(entries)
}

// applyConfigEntries activates the configurations in entries, which were just appended to the log.
func (c *Core) applyConfigEntries(entries []Entry) error {
	for i := range entries {
		if entries[i].Kind != EntryMembers {
			continue
		}
		m, err := ParseMembership(entries[i].Data)
		if err != nil {
			return invalidStateError("entry %d: %v", entries[i].Index, err)
		}
		c.configs = append(c.configs, configEntry{index: entries[i].Index, members: m})
		c.members = m
	}
	return nil
}

// rollBackConfigs discards the configurations from index i onward. The oldest is committed and is
// always kept.
func (c *Core) rollBackConfigs(i uint64) {
	n := len(c.configs)
	for n > 1 && c.configs[n-1].index >= i {
		n--
	}
	c.configs = slices.Delete(c.configs, n, len(c.configs))
	c.members = c.configs[n-1].members
}

// membersAt returns the configuration as of entry i, which must not precede the snapshot.
func (c *Core) membersAt(i uint64) Membership {
	n := len(c.configs) - 1
	for n > 0 && c.configs[n].index > i {
		n--
	}
	return c.configs[n].members
}

// compactConfigs replaces the configurations that snap covers with snap's own.
func (c *Core) compactConfigs(snap Snapshot) {
	n := 0
	for n < len(c.configs) && c.configs[n].index <= snap.Index {
		n++
	}
	c.configs = slices.Replace(c.configs, 0, n, configEntry{index: snap.Index, members: snap.Members})
	c.members = c.configs[len(c.configs)-1].members
}

// isChangePending reports whether the current configuration is joint or uncommitted.
func (c *Core) isChangePending() bool {
	return c.configs[len(c.configs)-1].index > c.log.commit || c.members.Joint()
}
