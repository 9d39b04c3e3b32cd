package httpapi

import (
	"net/http"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger"
)

// segmentJSON is a sealed segment in the responses to /v1/segments and /v1/manifest. As in entries,
// each key is encoded in either a text field or a base64 field. The key fields are absent if the
// segment has no puts or deletes.
type segmentJSON struct {
	ID         string  `json:"id"`
	FirstSeq   uint64  `json:"first_seq"`
	LastSeq    uint64  `json:"last_seq"`
	Entries    uint64  `json:"entries"`
	Bytes      uint64  `json:"bytes"`
	MerkleRoot string  `json:"merkle_root"`
	MinKey     *string `json:"min_key,omitempty"`
	MinKeyB64  []byte  `json:"min_key_b64,omitempty"`
	MaxKey     *string `json:"max_key,omitempty"`
	MaxKeyB64  []byte  `json:"max_key_b64,omitempty"`
	Tier       string  `json:"tier"`
	Object     string  `json:"object"`
}

// segmentsJSON converts segments to JSON. Key ranges are included only if the caller is allowed to
// see all keys.
func segmentsJSON(c *call, infos []ledger.SegmentInfo) []segmentJSON {
	keys := c.auth.principal == nil || c.auth.principal.May(access.InspectAll)
	out := make([]segmentJSON, 0, len(infos))
	for i := range infos {
		s := &infos[i]
		j := segmentJSON{
			ID: s.ID, FirstSeq: s.FirstSeq, LastSeq: s.LastSeq, Entries: s.Entries, Bytes: s.Bytes,
			MerkleRoot: s.Root.String(), Tier: s.Tier, Object: s.Object,
		}
		if keys {
			j.MinKey, j.MinKeyB64 = keyJSON(s.MinKey)
			j.MaxKey, j.MaxKeyB64 = keyJSON(s.MaxKey)
		}
		out = append(out, j)
	}
	return out
}

// keyJSON returns key as text if it is valid UTF-8, and as bytes otherwise.
func keyJSON(key []byte) (text *string, b64 []byte) {
	switch {
	case len(key) == 0:
		return nil, nil
	case utf8.Valid(key):
		s := string(key)
		return &s, nil
	}
	return nil, key
}

// manifest returns the ledger's manifest, which is empty while the node is closed.
func (h adminHandler) manifest() ledger.ManifestInfo {
	if h.backend.Closed != nil {
		return ledger.ManifestInfo{}
	}
	return h.backend.Reads.Manifest()
}

// getManifest serves /v1/manifest.
func (h adminHandler) getManifest(c *call) error {
	m := h.manifest()
	settings := m.Settings
	if settings == nil {
		settings = map[string]string{}
	}
	return c.resp.encodeJSON(http.StatusOK, struct {
		Version      uint64            `json:"version"`
		AppliedIndex uint64            `json:"applied_index"`
		TreeSize     uint64            `json:"tree_size"`
		Segments     []segmentJSON     `json:"segments"`
		Members      []memberJSON      `json:"members"`
		Settings     map[string]string `json:"settings"`
	}{m.Version, m.AppliedIndex, m.TreeSize, segmentsJSON(c, m.Segments),
		membersJSON(h.backend.Status.Status().Members), settings})
}

// listSegments serves /v1/segments.
func (h adminHandler) listSegments(c *call) error {
	return c.resp.encodeJSON(http.StatusOK, struct {
		Segments []segmentJSON `json:"segments"`
	}{segmentsJSON(c, h.manifest().Segments)})
}

// runSeal serves /v1/admin/seal. It blocks until the seal finishes or the client disconnects.
func (h adminHandler) runSeal(c *call) error {
	result, err := h.backend.Member.Storage.Seal(c.req.Context())
	if err != nil {
		return err
	}
	response := struct {
		Segments      []string `json:"segments"`
		SealedThrough *uint64  `json:"sealed_through,omitempty"`
	}{Segments: result.Segments}
	if response.Segments == nil {
		response.Segments = []string{}
	}
	if result.Any {
		response.SealedThrough = &result.SealedThrough
	}
	return c.resp.encodeJSON(http.StatusOK, response)
}

// runCompaction serves /v1/admin/compact. It blocks until the compactions finish. If the client
// disconnects, they continue.
func (h adminHandler) runCompaction(c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	full, err := q.getBool("full")
	if err != nil {
		return err
	}
	result, err := h.backend.Member.Storage.Compact(c.req.Context(), full)
	if err != nil {
		return err
	}
	response := struct {
		Segments []string `json:"segments"`
		Merged   int      `json:"merged"`
		Left     int      `json:"left"`
	}{result.Segments, result.Merged, result.Left}
	if response.Segments == nil {
		response.Segments = []string{}
	}
	return c.resp.encodeJSON(http.StatusOK, response)
}
