package client

import "context"

// A Namesake is a subject with the same name as another, but not the same tenant.
type Namesake struct {
	ID     string `json:"subject_id"`
	Tenant string `json:"tenant,omitempty"`
	Count  int    `json:"count"` // of the values found that are not erased
	Seq    uint64 `json:"seq"`   // of the first of them
	Key    string `json:"key"`   // of that entry, for display: invalid UTF-8 is replaced
}

// Namesakes is the result of [Client.FindNamesakes]. It is not proven.
type Namesakes struct {
	Subjects []Namesake `json:"subjects"`
	// Incomplete, unless it is empty, states why there may be more subjects or values.
	Incomplete string `json:"incomplete,omitempty"`
}

// FindNamesakes returns the other subjects of the same name as s, whose values an erasure of s leaves.
// It scans the prefixes of the tenant of s or, without one, of all tenants. It requires the same
// permission as DescribeSubject, but nothing needs to have been written for s.
func (c *Client) FindNamesakes(ctx context.Context, s Subject) (Namesakes, error) {
	if err := checkSubject(s.Name); err != nil {
		return Namesakes{}, err
	}
	var w struct {
		Namesakes Namesakes `json:"namesakes"`
	}
	err := c.postErasure(ctx, subjectsPath+"/describe", struct {
		Subject
		Namesakes bool `json:"namesakes"`
	}{s, true}, false, &w)
	return w.Namesakes, err
}
