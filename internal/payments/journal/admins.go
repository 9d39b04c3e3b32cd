package journal

import (
	"bytes"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/security/access"
)

// revocationDelay is how long after its revocation an admin can still write in an honest ledger. A node
// authenticates a request before it is committed, and one that has lost its leader keeps its key table for
// access.offline_grace, which is at most 24 hours.
const revocationDelay = 25 * time.Hour

// keysFolder ends the part of an access key's entry key that precedes its name.
const keysFolder = "/" + access.KeysSubprefix

// A KeyTable locates the ledger's access keys among its entries.
//
// No entry names the reserved prefix, and an application can store a value that looks like an access key. But
// the first access key is an admin's, and is the last put that a client can make without a principal. Once an
// entry has the name of an access key, the last such put is therefore the genuine one.
type KeyTable struct {
	// Folder precedes the name in the key of that put. It is empty if there is none.
	Folder   []byte `json:"folder,omitempty"`
	FirstSeq uint64 `json:"first_seq,omitempty"` // of that put
	// IsProtected indicates that an access key has written since. Until then the put may be an imitation.
	IsProtected bool `json:"protected,omitempty"`
}

// IsAdminKey reports whether a put has the form of an admin's access key, under any reserved prefix.
func IsAdminKey(key, value []byte) bool {
	folder, name, _ := bytes.CutLast(key, []byte("/"))
	if !bytes.HasSuffix(folder, []byte(strings.TrimSuffix(keysFolder, "/"))) {
		return false
	}
	k, isValid := access.ParseKey(value)
	return isValid && k.Role == access.Admin && k.Name == string(name)
}

func (e *Entry) isAdminKey() bool {
	return !e.IsEncrypted && strings.Contains(e.Key, keysFolder) && IsAdminKey([]byte(e.Key), e.Value)
}

// observe handles the next entry.
func (t *KeyTable) observe(e *Entry) {
	switch {
	case t.IsProtected:
		// Protection and the reserved prefix are permanent.
	case e.Writer == "" && e.isAdminKey():
		nameStart := strings.LastIndexByte(e.Key, '/') + 1
		t.Folder, t.FirstSeq = []byte(e.Key[:nameStart]), e.Seq
	case e.Writer != "" && !strings.Contains(e.Writer, ":"):
		// Only the ledger's own principals have a colon, and those also write in an unprotected ledger.
		t.IsProtected = len(t.Folder) > 0
	}
}

// findWriter returns the access key that has written e, which is being checked.
func (c *RuleCheck) findWriter(e *Entry) (accounts.Writer, error) {
	table := &c.notes.Keys
	w := accounts.Writer{Name: e.Writer, IsAdmin: !table.IsProtected}
	if w.IsAdmin {
		return w, nil
	}

	// A name can be revoked and given out again, so each version that a node may still have used counts.
	key := string(table.Folder) + e.Writer
	for seq := e.Seq; ; {
		version, err := c.history.Previous(key, seq)
		if version == nil || version.Seq < table.FirstSeq {
			return w, err
		}

		w.IsAdmin = version.isAdminKey()
		if w.IsAdmin || e.Time.Sub(version.Time) > revocationDelay {
			return w, nil
		}
		seq = version.Seq
	}
}
