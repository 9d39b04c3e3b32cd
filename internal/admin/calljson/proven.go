package calljson

import (
	"github.com/scribe-ledger/scribe/client"
)

// Proven is the JSON form of client.Proven.
type Proven struct {
	Guarantee    client.Guarantee `json:"guarantee"`
	AsOf         *uint64          `json:"as_of,omitempty"`
	Origin       string           `json:"origin"`
	Size         uint64           `json:"tree_size"`
	Root         string           `json:"root"`
	Completeness string           `json:"completeness,omitempty"` // of a current result
}

// ToProven returns nil for an unverified result.
func ToProven(p client.Proven) *Proven {
	if p.Guarantee == client.Unverified {
		return nil
	}
	out := &Proven{Guarantee: p.Guarantee, Origin: p.Checkpoint.Origin, Size: p.Checkpoint.Size, Root: p.Checkpoint.Root.String()}
	if p.Guarantee == client.Current {
		out.AsOf, out.Completeness = &p.AsOf, CompletenessOf(p.Signed)
	}
	return out
}

// CompletenessOf names what shows that a result is complete and current.
func CompletenessOf(isSigned bool) string {
	if isSigned {
		return "signed"
	}
	return "proven"
}
