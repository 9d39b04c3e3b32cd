package client

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/internal/base/backoff"
)

// An IndexField is a field of JSON values that an index covers.
type IndexField struct {
	Path string `json:"path"`           // member names or array indexes separated by dots, such as "customer.id"
	Type string `json:"type,omitempty"` // "text" (the default), "number" or "time"
}

// An IndexDefinition describes an index over the JSON values of the keys with a prefix.
type IndexDefinition struct {
	Name   string
	Prefix string // empty for all keys
	Fields []IndexField
	// Clear has the paths of the leading fields that are also indexed for encrypted values. Their
	// values are stored unencrypted, and outlive an erasure.
	Clear []string
}

// An Index is a definition and its state.
type Index struct {
	IndexDefinition
	ID       uint32  // never reused in a ledger
	Ready    bool    // the existing documents are indexed, so the index answers queries
	Progress float64 // from 0 to 1, of the build or the rebuild
	// Supplement is "ready" if the index accounts for every document, "building" until then, and empty
	// if the index needs [Client.RebuildIndex].
	Supplement string
	// Counts is nil for an access key with prefixes.
	Counts *IndexCounts
}

// IndexCounts counts the versions that an index has seen, including replaced ones.
type IndexCounts struct {
	Documents uint64 `json:"documents"` // versions that have ordinary rows, or a row with a value in clear
	Rows      uint64 `json:"rows"`
	// Skipped counts the other versions, by cause. A supplement accounts for them.
	Skipped struct {
		NotJSON      uint64 `json:"not_json"`
		MissingField uint64 `json:"missing_field"`
		WrongType    uint64 `json:"wrong_type"`
		TooLong      uint64 `json:"too_long"`
		Encrypted    uint64 `json:"encrypted"`
	} `json:"skipped"`
}

// wireIndex is an index in the HTTP API. A request has only the definition.
type wireIndex struct {
	Name       string       `json:"name"`
	ID         uint32       `json:"id,omitempty"`
	Prefix     *string      `json:"prefix,omitempty"`
	PrefixB64  []byte       `json:"prefix_b64,omitempty"`
	Fields     []IndexField `json:"fields"`
	State      string       `json:"state,omitempty"`
	Progress   *float64     `json:"progress,omitempty"`
	Clear      []string     `json:"clear,omitempty"`
	Supplement string       `json:"supplement,omitempty"`
	*IndexCounts
}

func (d *IndexDefinition) toWire() wireIndex {
	w := wireIndex{Name: d.Name, Prefix: &d.Prefix, Fields: append([]IndexField{}, d.Fields...), Clear: d.Clear}
	if !utf8.ValidString(d.Prefix) {
		w.Prefix, w.PrefixB64 = nil, []byte(d.Prefix)
	}
	return w
}

// MarshalJSON encodes the index as the HTTP API does.
func (x Index) MarshalJSON() ([]byte, error) {
	w := x.toWire()
	w.ID, w.State, w.Progress, w.IndexCounts = x.ID, "building", &x.Progress, x.Counts
	w.Supplement = x.Supplement
	if x.Ready {
		w.State = "ready"
	}
	return json.Marshal(w)
}

// UnmarshalJSON reverses MarshalJSON.
func (x *Index) UnmarshalJSON(b []byte) error {
	*x = Index{}
	w := wireIndex{Prefix: &x.Prefix, Progress: &x.Progress}
	if err := json.Unmarshal(b, &w); err != nil {
		return err
	}
	if w.PrefixB64 != nil {
		x.Prefix = string(w.PrefixB64)
	}
	x.Name, x.Fields, x.ID, x.Ready, x.Counts = w.Name, w.Fields, w.ID, w.State == "ready", w.IndexCounts
	x.Clear, x.Supplement = w.Clear, w.Supplement
	return nil
}

const indexesPath = "/v1/admin/indexes"

// Indexes lists the ledger's indexes. The list is not proven.
func (c *Client) Indexes(ctx context.Context) ([]Index, error) {
	var out struct {
		Indexes []Index `json:"indexes"`
	}
	err := c.doJSON(ctx, &call{method: http.MethodGet, target: "/v1/index"}, &out)
	return out.Indexes, err
}

// AddIndex adds an index. Existing documents are indexed in the background, and queries fail with
// CodeIndexBuilding until that is done; see [Client.AwaitIndex]. AddIndex succeeds if the same index
// exists, and fails with CodeIndexConflict if the name has another definition.
//
// The indexed values become keys of the ledger, which cannot be removed.
func (c *Client) AddIndex(ctx context.Context, d IndexDefinition) (Index, error) {
	var out Index
	err := c.changeJSON(ctx, http.MethodPost, indexesPath, d.toWire(), &out)
	return out, err
}

// RebuildIndex makes an index account for every document, and adds fields to its
// IndexDefinition.Clear. It does nothing if that is not necessary. The index keeps answering while the
// ledger rebuilds it; see [Client.AwaitIndex].
func (c *Client) RebuildIndex(ctx context.Context, name string, clear ...string) (Index, error) {
	var out Index
	request := struct {
		Name    string   `json:"name"`
		Rebuild bool     `json:"rebuild"`
		Clear   []string `json:"clear,omitempty"`
	}{name, true, clear}
	err := c.changeJSON(ctx, http.MethodPost, indexesPath, request, &out)
	return out, err
}

// indexPollInterval is the longest pause of AwaitIndex.
const indexPollInterval = 500 * time.Millisecond

// AwaitIndex returns the named index once it is ready and no rebuild is in progress. It fails with
// CodeIndexNotFound if there is no such index. While it waits, it calls progress after each poll,
// unless progress is nil. The pause between polls grows to half a second.
func (c *Client) AwaitIndex(ctx context.Context, name string, progress func(Index)) (Index, error) {
	for pause := 2 * time.Millisecond; ; pause = min(2*pause, indexPollInterval) {
		all, err := c.Indexes(ctx)
		if err != nil {
			return Index{}, err
		}
		i := slices.IndexFunc(all, func(x Index) bool { return x.Name == name })
		switch {
		case i < 0:
			return Index{}, &Error{Endpoint: "the ledger", Status: http.StatusNotFound, Code: CodeIndexNotFound, Detail: "no index is named " + name}
		case all[i].Ready && all[i].Supplement != "building":
			return all[i], nil
		case progress != nil:
			progress(all[i])
		}
		if err := backoff.Sleep(ctx, pause); err != nil {
			return Index{}, err
		}
	}
}

// DropIndex drops an index. Its rows stay in the ledger.
func (c *Client) DropIndex(ctx context.Context, name string) error {
	if name == "" {
		return errNoIndexName
	}
	err := c.changeJSON(ctx, http.MethodDelete, keyPath(indexesPath+"/", name), nil, new(struct{}))
	if errors.As(err, new(*OutcomeUnknownError)) && IsCode(err, CodeIndexNotFound) {
		return nil // An earlier attempt dropped it.
	}
	return err
}

var errNoIndexName = errors.New("client: the name of the index is empty")
