package client

import (
	"context"
	"crypto/rand"
	"iter"
	"net/http"
)

const tenantsPath = "/v1/admin/tenants"

// A Tenant owns its key prefixes permanently, and the subjects of the entries under them. The calls about
// tenants require the role admin, or the role provisioner for the tenants that it has
// created. Issue and revoke a tenant's access keys with [Client.AddKey] and [Client.RevokeKey].
type Tenant struct {
	Name      string   `json:"name"`
	Prefixes  []string `json:"prefixes"`
	Closed    bool     `json:"closed"`
	CreatedBy string   `json:"created_by,omitempty"` // the access key that called CreateTenant, if any did
	Keys      []string `json:"keys"`                 // the names of its access keys

	Hold      bool       `json:"hold,omitempty"`      // see [Client.HoldTenant]
	Retention *Retention `json:"retention,omitempty"` // nil if its values do not expire
	Existed   bool       `json:"existed,omitempty"`   // see [TenantOptions.ExistOK]
}

// CreateTenant records a tenant. The default prefix is its name and a slash.
//
// It fails with CodeTenantExists if an earlier call of the same access key has created this tenant, so
// that a new customer cannot be given another's tenant. The call's own retries succeed. It fails with
// CodeTenantConflict if the name is taken in another way or a prefix is taken, if the tenant would own only a
// part of a book, and for a provisioner if a prefix was ever written.
func (c *Client) CreateTenant(ctx context.Context, name string, prefixes ...string) (out Tenant, err error) {
	return c.CreateTenantWithOptions(ctx, name, TenantOptions{Prefixes: prefixes})
}

// CreateTenantIfAbsent is like CreateTenant, but fails with CodeTenantExists however the name is taken.
func (c *Client) CreateTenantIfAbsent(ctx context.Context, name string, prefixes ...string) (out Tenant, err error) {
	return c.CreateTenantWithOptions(ctx, name, TenantOptions{Prefixes: prefixes, IfAbsent: true})
}

// TenantOptions configures [Client.CreateTenantWithOptions].
type TenantOptions struct {
	Prefixes []string // the default is the name and a slash
	// PartialPrefix confirms Prefixes as [NewAccessKey.PartialPrefix] does.
	PartialPrefix bool
	IfAbsent      bool // see [Client.CreateTenantIfAbsent]
	// ExistOK makes the call succeed, with Existed set, if the same access key has already created
	// this tenant. It is for setup scripts, and not for a sign-up.
	ExistOK bool
	// Months is the new tenant's retention, unless it is 0. A provisioner can set it only here: a
	// repetition with other months fails with CodeTenantConflict. See [Client.SetRetention].
	Months int
}

// CreateTenantWithOptions is like CreateTenant, and can also give the new tenant a retention.
func (c *Client) CreateTenantWithOptions(ctx context.Context, name string, opts TenantOptions) (Tenant, error) {
	// The id lets the node recognize a retry of this call.
	request := map[string]any{"name": name, "prefixes": opts.Prefixes, "creation_id": rand.Text()}
	if opts.PartialPrefix {
		request["partial_prefix"] = true
	}
	if opts.IfAbsent {
		request["if_absent"] = true
	}
	if opts.ExistOK {
		request["exist_ok"] = true
	}
	if opts.Months != 0 {
		request["months"] = opts.Months
	}
	var out Tenant
	err := c.changeJSON(ctx, http.MethodPost, tenantsPath, request, &out)
	return out, err
}

// HoldTenant puts a whole tenant under a legal hold, including the subjects that it gets later. The hold
// prevents erasure, expiry and the destruction of keys by closing. It requires the role admin.
func (c *Client) HoldTenant(ctx context.Context, name string) (Tenant, error) {
	return c.changeTenant(ctx, name, "hold", nil)
}

// ReleaseTenant ends the hold of [Client.HoldTenant]. The holds of single subjects remain.
func (c *Client) ReleaseTenant(ctx context.Context, name string) (Tenant, error) {
	return c.changeTenant(ctx, name, "release", nil)
}

func (c *Client) changeTenant(ctx context.Context, name, action string, request any) (out Tenant, err error) {
	err = c.changeJSON(ctx, http.MethodPost, keyPath(tenantsPath+"/", name)+"/"+action, request, &out)
	return out, err
}

// Tenant returns a tenant, or an *Error with CodeTenantNotFound. An access key of that tenant gets
// the Retention and its own Prefixes, but not Keys, CreatedBy or Hold.
func (c *Client) Tenant(ctx context.Context, name string) (out Tenant, err error) {
	err = c.doJSON(ctx, &call{method: http.MethodGet, target: keyPath(tenantsPath+"/", name)}, &out)
	return out, err
}

// Tenants iterates over the tenants by name, including closed ones.
func (c *Client) Tenants(ctx context.Context) iter.Seq2[Tenant, error] {
	return func(yield func(Tenant, error) bool) {
		if err := followCursor(tenantsPath, func(target string) (string, error) {
			var page struct {
				Tenants []Tenant `json:"tenants"`
				Next    string   `json:"next"`
			}
			if err := c.doJSON(ctx, &call{method: http.MethodGet, target: target}, &page); err != nil {
				return "", err
			}
			for _, t := range page.Tenants {
				if !yield(t, nil) {
					return "", nil
				}
			}
			return page.Next, nil
		}); err != nil {
			yield(Tenant{}, err)
		}
	}
}

// A TenantClosure is the result of [Client.CloseTenant]. It is not proven; [Client.ErasureReceipt] proves
// the erasure of one subject.
type TenantClosure struct {
	Erased  int `json:"erased"`  // subjects that this call has erased
	Pending int `json:"pending"` // those of them whose keys will be destroyed later
	// Held has the ids of the subjects that a legal hold keeps readable. OtherSubjects has those with readable
	// values under the tenant's prefixes that are not the tenant's, because they predate it.
	Held          []string `json:"held"`
	OtherSubjects []string `json:"other_subjects"`
	Unencrypted   uint64   `json:"unencrypted"` // puts without a subject, which cannot be erased
	Complete      bool     `json:"complete"`    // Held and OtherSubjects are empty
	// Plaintext counts those of the Unencrypted puts whose keys have had a subject.
	Plaintext Plaintext `json:"plaintext"`

	TenantHold bool     `json:"tenant_hold,omitempty"` // the whole tenant is under a legal hold
	Remains    *Remains `json:"remains,omitempty"`     // what is readable even if the closing is complete
}

// CloseTenant revokes a tenant's access keys, rejects further puts under its prefixes, and erases its
// subjects, except those under a legal hold. It cannot be undone. After an error, or after releasing a hold,
// call it again.
//
// If a key that has had a subject also has versions without one, or if the search for those fails,
// CloseTenant closes the tenant and returns the result with a [*PlaintextError], which also has it.
func (c *Client) CloseTenant(ctx context.Context, name string) (TenantClosure, error) {
	return c.CloseTenantWithOptions(ctx, name, CloseTenantOptions{})
}

// CloseTenantWithProgress is like CloseTenant. After each request, it calls progress, unless that is
// nil, with the number of subjects erased so far.
func (c *Client) CloseTenantWithProgress(ctx context.Context, name string, progress func(erased int)) (TenantClosure, error) {
	return c.CloseTenantWithOptions(ctx, name, CloseTenantOptions{Progress: progress})
}

// CloseTenantOptions configures [Client.CloseTenantWithOptions].
type CloseTenantOptions struct {
	// AcceptPlaintext prevents a *PlaintextError. TenantClosure.Plaintext still has the count.
	AcceptPlaintext bool
	Progress        func(erased int) // see [Client.CloseTenantWithProgress]
}

// CloseTenantWithOptions is like [Client.CloseTenant], with options.
func (c *Client) CloseTenantWithOptions(ctx context.Context, name string, o CloseTenantOptions) (TenantClosure, error) {
	out := TenantClosure{Held: []string{}, OtherSubjects: []string{}, Plaintext: Plaintext{Examples: []PlaintextVersion{}}}
	err := followCursor(keyPath(tenantsPath+"/", name)+"/close", func(target string) (string, error) {
		var part struct {
			TenantClosure
			Plaintext *plaintextPart `json:"plaintext"`
			Next      string         `json:"next"`
		}
		if err := c.changeJSON(ctx, http.MethodPost, target, nil, &part); err != nil {
			return "", err
		}

		out.Erased, out.Pending, out.Unencrypted = out.Erased+part.Erased, out.Pending+part.Pending, out.Unencrypted+part.Unencrypted
		out.Held = uniteIDs(out.Held, part.Held)
		out.OtherSubjects = uniteIDs(out.OtherSubjects, part.OtherSubjects)
		out.TenantHold = out.TenantHold || part.TenantHold
		out.Remains = part.Remains
		out.Plaintext.add(part.Plaintext)
		if o.Progress != nil {
			o.Progress(out.Erased)
		}
		return part.Next, nil
	})
	if err != nil {
		return out, err
	}

	out.Complete = len(out.Held)+len(out.OtherSubjects) == 0
	if out.Plaintext.mayRemain() && !o.AcceptPlaintext {
		return out, &PlaintextError{Plaintext: out.Plaintext, Closure: &out}
	}
	return out, nil
}

// followCursor calls fetch with path, and then with each cursor that it returns, until that is empty.
func followCursor(path string, fetch func(target string) (next string, _ error)) error {
	for target := path; ; {
		next, err := fetch(target)
		if err != nil || next == "" {
			return err
		}
		var q query
		q.add("cursor", next)
		if path+q.String() == target {
			return &ProtocolError{Path: path, Problem: "the cursor does not advance"}
		}
		target = path + q.String()
	}
}
