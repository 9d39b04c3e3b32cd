package raft

import "slices"

// A configEntry is a configuration and the index of its log entry. The latest configuration in the
// log is in effect, whether or not it is committed (Raft §6). If its entry is truncated, the
// previous configuration takes effect again.
type configEntry struct {
	index   uint64 // the snapshot index, for the oldest known configuration
	members Membership
}

// A configHistory holds the configuration of the latest snapshot and those of later log entries.
type configHistory struct {
	members Membership    // current configuration: the last of configs
	configs []configEntry // oldest first; never empty
}

// loadConfigs loads the snapshot's configuration and those in the log after it.
func (h *configHistory) loadConfigs(snap Snapshot, reader LogReader) error {
	h.configs = []configEntry{{index: snap.Index, members: snap.Members}}
	h.members = snap.Members
	entries, err := reader.MembersEntries()
	if err != nil {
		return err
	}
	for len(entries) > 0 && entries[0].Index <= snap.Index {
		entries = entries[1:]
	}
	return h.applyConfigEntries(entries)
}

// applyConfigEntries activates the configurations in entries, which were just appended to the log.
func (h *configHistory) applyConfigEntries(entries []Entry) error {
	for i := range entries {
		if entries[i].Kind != EntryMembers {
			continue
		}
		m, err := ParseMembership(entries[i].Data)
		if err != nil {
			return invalidStateError("entry %d: %v", entries[i].Index, err)
		}
		h.configs = append(h.configs, configEntry{index: entries[i].Index, members: m})
		h.members = m
	}
	return nil
}

// rollBackConfigs discards the configurations from index i onward. The oldest is committed and is
// always kept.
func (h *configHistory) rollBackConfigs(i uint64) {
	n := len(h.configs)
	for n > 1 && h.configs[n-1].index >= i {
		n--
	}
	h.configs = slices.Delete(h.configs, n, len(h.configs))
	h.members = h.configs[n-1].members
}

// membersAt returns the configuration as of entry i, which must not precede the snapshot.
func (h *configHistory) membersAt(i uint64) Membership {
	n := len(h.configs) - 1
	for n > 0 && h.configs[n].index > i {
		n--
	}
	return h.configs[n].members
}

// compactConfigs replaces the configurations that snap covers with the configuration stored in
// snap.
func (h *configHistory) compactConfigs(snap Snapshot) {
	n := 0
	for n < len(h.configs) && h.configs[n].index <= snap.Index {
		n++
	}
	h.configs = slices.Replace(h.configs, 0, n, configEntry{index: snap.Index, members: snap.Members})
	h.members = h.configs[len(h.configs)-1].members
}

// isChangePending reports whether the current configuration is joint or uncommitted.
func (c *Core) isChangePending() bool {
	return c.configs[len(c.configs)-1].index > c.log.commit || c.members.Joint()
}
