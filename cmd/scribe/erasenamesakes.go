package main

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// plainArgument matches the names that need no quotes in any shell.
var plainArgument = regexp.MustCompile(`^\w[\w.@/:-]*$`)

// A namesakeReport describes the values under tenants' prefixes that an erasure leaves, because they
// belong to other subjects of the same name.
type namesakeReport struct {
	Subjects   []namesake `json:"subjects"`
	Incomplete string     `json:"incomplete,omitempty"` // the reason
}

type namesake struct {
	client.Namesake
	Command string `json:"command"` // that erases it
}

// findNamesakes returns nil if there are none. An error only makes the report incomplete.
func findNamesakes(ctx context.Context, c *client.Client, subject client.Subject) *namesakeReport {
	found, err := c.FindNamesakes(ctx, subject)
	// A server without tenants rejects the request.
	if err != nil && !client.IsCode(err, client.CodeBadRequest) && !client.IsCode(err, client.CodeSubjectNotFound) {
		found.Incomplete = oneLine(err.Error())
	}
	if len(found.Subjects) == 0 && found.Incomplete == "" {
		return nil
	}
	r := &namesakeReport{Subjects: []namesake{}, Incomplete: found.Incomplete}
	for _, n := range found.Subjects {
		command := "scribe erase --id " + n.ID
		if plainArgument.MatchString(subject.Name) {
			command = "scribe erase " + subject.Name
		}
		if n.Tenant != "" {
			command += " --tenant " + n.Tenant
		}
		r.Subjects = append(r.Subjects, namesake{n, command})
	}
	return r
}

func (r *namesakeReport) print(p *humanize.Printer) {
	for _, n := range r.Subjects {
		owner := "without a tenant"
		if n.Tenant != "" {
			owner = "in the tenant " + humanize.Line(n.Tenant)
		}
		p.Printf("not erased: a subject of the same name %s has %s, such as entry %d, key %s\n",
			owner, humanize.Count(n.Count, "value", "values"), n.Seq, humanize.Key(n.Key))
		p.Printf("  if it is the same person, an admin can erase it with: %s\n", humanize.Line(n.Command))
	}
	if r.Incomplete != "" {
		p.Printf("not checked: the search for other subjects of the same name is incomplete: %s\n", humanize.Line(r.Incomplete))
	}
}

// explainUnknownSubject prints r, which may be nil, and returns the error for a subject that was not found.
func (pr *printer) explainUnknownSubject(notFound error, r *namesakeReport) error {
	if r == nil {
		return notFound
	}
	p := humanize.Printer{W: pr.stdout}
	if pr.json {
		p.Err = json.NewEncoder(pr.stdout).Encode(map[string]any{"namesakes": r})
	} else {
		r.print(&p)
	}
	if p.Err != nil {
		return p.Err
	} else if len(r.Subjects) == 0 {
		return notFound
	}
	return fmt.Errorf("nothing was erased, and another subject of the same name has values: %w", notFound)
}
