package client

// Remains describes what stays readable after an erasure, a closing or an expiry, besides the values
// that it has left. It is not proven.
type Remains struct {
	// Summary states all of it in sentences, including that keys, sizes, times and writers remain.
	Summary string `json:"summary"`
	// ClearFields has the paths of the fields that indexes keep in clear, by the name of the index.
	ClearFields map[string][]string `json:"clear_fields"`
	// DroppedIndexes has the ids of the dropped indexes that had fields in clear. Their rows remain.
	DroppedIndexes []uint32 `json:"dropped_indexes,omitempty"`
	// Incomplete states why more may remain.
	Incomplete string `json:"incomplete,omitempty"`
}
