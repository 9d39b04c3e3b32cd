package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/security/access"
)

// maxShownPrefixes limits the prefixes that scribe erase names.
const maxShownPrefixes = 10

// checkPrefixes rejects the erasure of a subject with values under the prefixes of different writers,
// which may have given one name to different people. With --all-prefixes, it only warns before the prompt.
func (ec *eraseCmd) checkPrefixes(ctx context.Context, c *client.Client, subject client.Subject) error {
	if ec.allPrefixes && ec.yes || subject.Tenant != "" || isTenant(ctx, c) {
		return nil
	}
	prefixes, err := findWriterPrefixes(ctx, c, subject)
	if err != nil || len(prefixes) < 2 {
		return err
	}
	text := "the subject has values under the prefixes of several writers, such as " + strings.Join(prefixes, ", ")
	if !ec.allPrefixes {
		return fmt.Errorf("nothing was erased: %s; if they all belong to one person, add --all-prefixes", text)
	}
	fmt.Fprintln(ec.env.stderr, "scribe: erase: "+text)
	return nil
}

// isTenant reports whether the client is known to have a tenant's access key.
func isTenant(ctx context.Context, c *client.Client) bool {
	var caller struct{ Tenant string }
	body, err := c.Document(ctx, "/v1/whoami")
	return err == nil && json.Unmarshal(body, &caller) == nil && caller.Tenant != ""
}

// findWriterPrefixes describes one prefix for each set of writers under whose prefixes the subject has
// a value that is not erased. A value counts for its longest prefix.
func findWriterPrefixes(ctx context.Context, c *client.Client, subject client.Subject) ([]string, error) {
	keys, err := c.Keys(ctx)
	if err != nil {
		return nil, err
	}
	writers := make(map[string][]string) // by prefix
	for _, k := range keys {
		for _, prefix := range k.Prefixes {
			if name := cmp.Or(k.Tenant, k.Name); k.Role == string(access.Writer) && !slices.Contains(writers[prefix], name) {
				writers[prefix] = append(writers[prefix], name)
			}
		}
	}
	if len(writers) < 2 {
		return nil, nil
	}
	status, err := c.DescribeSubject(ctx, subject)
	if err != nil {
		return nil, err
	}
	found := make(map[string]string) // by the names of the writers
	for e, err := range c.Entries(ctx, client.EntriesOptions{KeysOnly: true, Filter: &client.Filter{SubjectID: status.ID}}) {
		if err != nil {
			return nil, fmt.Errorf("finding the subject's prefixes: %w; --all-prefixes --yes skips this check", err)
		}
		prefix := e.Key[:min(len(e.Key), access.MaxPrefixBytes)]
		for prefix != "" && writers[prefix] == nil {
			prefix = prefix[:len(prefix)-1]
		}
		if prefix != "" && !e.Erased {
			names := strings.Join(writers[prefix], " ")
			found[names] = fmt.Sprintf("%s (%.80s)", humanize.Key(prefix), humanize.Line(names))
		}
		if len(found) == maxShownPrefixes {
			break
		}
	}
	return slices.Sorted(maps.Values(found)), nil
}
