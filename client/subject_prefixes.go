package client

import (
	"context"
)

// A WriterPrefix is a prefix of keys, with the tenants and other access keys that are limited to it.
type WriterPrefix struct {
	Prefix  string   `json:"prefix"`
	Writers []string `json:"writers"`
}

// WriterPrefixes is the result of [Client.FindWriterPrefixes]. It is not proven.
type WriterPrefixes struct {
	Prefixes []WriterPrefix `json:"prefixes"` // at most ten
	// Incomplete, unless it is empty, states why there may be more.
	Incomplete string `json:"incomplete,omitempty"`
}

// FindWriterPrefixes returns one prefix for each set of writers under whose prefixes an erasure of s
// would reach a value. With two or more, the name may stand for different people. The result is empty
// if s has a tenant. It fails like [Client.DescribeSubject].
func (c *Client) FindWriterPrefixes(ctx context.Context, s Subject) (WriterPrefixes, error) {
	if err := s.check(); err != nil {
		return WriterPrefixes{}, err
	}
	request := struct {
		Subject
		WriterPrefixes bool `json:"writer_prefixes"`
	}{s, true}
	var response struct {
		Found WriterPrefixes `json:"writer_prefixes"`
	}
	err := c.postErasure(ctx, subjectsPath+"/describe", request, false, &response)
	return response.Found, err
}
