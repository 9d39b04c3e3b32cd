package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

const whoamiPath = "/v1/whoami"

// A callerClaim is what a server states about the client's access, without a proof.
type callerClaim struct {
	IsProtected    bool     `json:"protected"`
	Name           string   `json:"name"` // empty without an access key
	Prefixes       []string `json:"prefixes"`
	ReservedPrefix string   `json:"reserved_prefix"`
}

func (c *Client) fetchCallerClaim(ctx context.Context) (claim callerClaim, _ error) {
	a, err := c.do(ctx, &call{method: http.MethodGet, target: whoamiPath, limit: maxSmallResponse})
	if err != nil {
		return claim, err
	}
	if err := json.Unmarshal(a.body, &claim); err != nil {
		return claim, &ProtocolError{Path: whoamiPath, Problem: err.Error()}
	}
	return claim, nil
}

// KeyPrefixes returns the prefixes to which the client's access key is limited, or none if it can read
// the whole ledger. With Options.Verifiers, a limit is proven by the entry that defines the access key.
func (c *Client) KeyPrefixes(ctx context.Context) ([]string, error) {
	claim, err := c.fetchCallerClaim(ctx)
	if err != nil {
		return nil, err
	}
	if len(claim.Prefixes) == 0 || !c.verifiesReads() {
		return claim.Prefixes, nil
	}

	own, err := c.proveLimits(ctx, claim)
	if err != nil {
		return nil, err
	}
	return slices.Clone(own.prefixes), nil
}

// proveLimits returns the proven limits of an access key for which the server claims prefixes.
func (c *Client) proveLimits(ctx context.Context, claim callerClaim) (*provenAccess, error) {
	if known := c.access.known.Load(); known != nil && !slices.Equal(known.prefixes, claim.Prefixes) {
		// The access key may have been redefined with the same secret or certificate.
		c.access.forget()
	}

	own, err := c.access.prove(ctx, c.direct())
	if err != nil {
		return nil, err
	}
	if own.prefixes == nil {
		return nil, fmt.Errorf("%w: the server does not prove the prefixes of this client's access key", ErrUnprovable)
	}
	return own, nil
}

// ReservedPrefix returns the prefix under which only the ledger itself writes, or "" if the ledger has
// no access keys. With Options.Verifiers, that prefix is proven by the entry of the first access key.
// It is then also "" if a gateway adds an access key that cannot read it.
func (c *Client) ReservedPrefix(ctx context.Context) (string, error) {
	claim, err := c.fetchCallerClaim(ctx)
	if err != nil {
		return "", err
	}

	prefix := claim.ReservedPrefix
	if claim.IsProtected && claim.Name == "" {
		// This route is public, but reports the prefix only to an access key.
		return "", &Error{Status: http.StatusUnauthorized, Code: CodeUnauthenticated, Detail: "the ledger requires an access key"}
	}
	if claim.IsProtected && prefix == "" {
		// A guess could drop an application's entries, and pass on those of the access keys.
		return "", &ProtocolError{Path: whoamiPath, Problem: "the node does not report its reserved prefix"}
	}
	if prefix == "" || !c.verifiesReads() {
		return prefix, nil
	}

	// Callers omit the entries under the prefix, so a false one would hide an application's entries.
	if len(claim.Prefixes) == 0 {
		return prefix, c.proveReservedPrefix(ctx, prefix)
	}
	own, err := c.proveLimits(ctx, claim)
	if errors.Is(err, ErrUnprovable) && !claim.canReadReserved() {
		// A gateway adds the access key. Callers then omit nothing, so a false claim hides no entry.
		return "", nil
	}
	if err != nil {
		return "", err
	}
	return own.reservedPrefix, nil
}

// canReadReserved reports whether one of the caller's prefixes overlaps the reserved prefix.
func (claim callerClaim) canReadReserved() bool {
	return slices.ContainsFunc(claim.Prefixes, func(prefix string) bool {
		return strings.HasPrefix(prefix, claim.ReservedPrefix) || strings.HasPrefix(claim.ReservedPrefix, prefix)
	})
}

// proveReservedPrefix proves that the folder of the access keys under prefix begins with an anonymous
// entry, which identifies that folder as in accessProver.fetchOwnKey. It needs an unlimited access key.
func (c *Client) proveReservedPrefix(ctx context.Context, prefix string) error {
	o := EntriesOptions{Prefix: prefix + access.KeysSubprefix, Limit: 1, KeysOnly: true}

	// The entry is located without a proof, which would have to cover all earlier entries.
	first, err := firstOf(c.direct().listEntries(ctx, o))
	if err != nil {
		return err
	}
	if first != nil {
		o.From = first.Seq
		first, err = firstOf(c.Entries(ctx, o))
		if err != nil {
			return err
		}
	}

	if first == nil || first.Principal != "" {
		return fmt.Errorf("%w: the ledger's first access key is not under %q, so its reserved prefix is unknown",
			ErrUnprovable, prefix)
	}
	return nil
}

// firstOf returns the first entry of a list, or nil if the list is empty.
func firstOf(list iter.Seq2[*Entry, error]) (*Entry, error) {
	for e, err := range list {
		return e, err
	}
	return nil, nil
}
