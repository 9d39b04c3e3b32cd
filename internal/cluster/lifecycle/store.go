package lifecycle

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/url"
	"path/filepath"
	"sync"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/vfs"
)

// maxStoreBytes limits the size of the identity.StoreName file.
const maxStoreBytes = 64 << 10

// storeRecord is the content of the identity.StoreName file.
type storeRecord struct {
	Store     string `json:"store"` // a URL accepted by config.Tier.At
	Endpoint  string `json:"endpoint,omitempty"`
	Region    string `json:"region,omitempty"`
	PathStyle bool   `json:"path_style,omitempty"`
	Backup    bool   `json:"backup,omitempty"` // the ledger was restored from this store and only reads it

	Claim tier.Claim `json:"claim,omitempty"` // kept until this node has seen the ledger's claim in the store
}

// storeOf describes the configured store. It returns false if no store is configured or the store
// is the node's private store. A private store needs no record.
func storeOf(t config.Tier) (s storeRecord, ok bool) {
	switch {
	case t.Private() || t.Backend == "none":
		return s, false
	case t.Backend == "dir":
		if abs, err := filepath.Abs(t.Dir); err == nil {
			t.Dir = abs
		}
	case t.Backend == "s3":
		s.Endpoint, s.Region, s.PathStyle = t.S3.Endpoint, t.S3.Region, t.S3.PathStyle
		if u, err := url.Parse(s.Endpoint); err == nil && u.User != nil {
			u.User = nil
			s.Endpoint = u.String()
		}
	}
	s.Store = t.Place()
	return s, true
}

// applyTo returns t configured to use the recorded store.
func (s *storeRecord) applyTo(t config.Tier) (config.Tier, error) {
	t, err := t.At(s.Store)
	// The AWS SDK's variables must not move a store whose location is recorded.
	hasOwnEndpoint := t.S3.Endpoint != "" && !t.S3.IsEndpointFromAWS
	if err == nil && t.Backend == "s3" && !hasOwnEndpoint {
		t.S3.Endpoint, t.S3.Region, t.S3.PathStyle = s.Endpoint, s.Region, s.PathStyle
	}
	return t, err
}

func readStore(fsys vfs.FS, dir string) (s *storeRecord, err error) {
	name := filepath.Join(dir, identity.StoreName)
	b, err := vfs.ReadFile(fsys, name, maxStoreBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		err = json.Unmarshal(b, &s)
	}
	if err == nil && s == nil {
		err = errors.New("the record is empty")
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the object store's location from %s: %w; set tier.dir or tier.s3.bucket, and remove that file", name, err)
	}
	return s, nil
}

// A storeKeeper owns the identity.StoreName file. It is safe for concurrent use after attach.
type storeKeeper struct {
	fsys   vfs.FS
	dir    string
	logger *slog.Logger

	moved      bool // the store may differ from the recorded one
	isRecorded bool // the node has a store that needs a record

	mu     sync.Mutex // guards record and the file
	record storeRecord
}

// chooseStore selects the configured object store, or otherwise the one recorded in the data
// directory, whose settings it then fills into c.
func chooseStore(fsys vfs.FS, c *config.Config, logger *slog.Logger) (*storeKeeper, error) {
	k := &storeKeeper{fsys: fsys, dir: c.Node.DataDir, logger: logger}
	backup, err := k.find(c)
	if err != nil {
		return nil, err
	}
	k.record, k.isRecorded = storeOf(c.Tier)
	k.record.Backup, k.record.Claim = backup, tier.ClaimNew
	// find has reported any relevant error
	if known, _ := readStore(fsys, k.dir); known != nil && !k.moved {
		k.record.Claim = known.Claim
	}
	return k, nil
}

// find fills in the store settings from the record if needed, and sets k.moved. It reports whether
// the store is a read-only backup.
func (k *storeKeeper) find(c *config.Config) (backup bool, err error) {
	restores, takesOver := c.Archive.RestoreFrom != "", c.Archive.ContinueInArchive
	cluster, err := identity.ClusterOf(k.fsys, k.dir)
	if errors.As(err, new(*identity.RefusedError)) { // fail before creating anything in the directory
		return false, err
	}
	if err != nil || cluster == "" { // other directory errors surface when the node is opened
		return restores && !takesOver, nil
	}
	known, err := readStore(k.fsys, k.dir)
	if err != nil {
		return false, err
	}
	if known == nil { // the directory predates the record, when a restore always took over the archive
		k.moved = true
		return false, nil
	}
	if !restores && !c.Tier.Named() {
		if c.Tier, err = known.applyTo(c.Tier); err != nil {
			return false, fmt.Errorf("%s: %w", filepath.Join(k.dir, identity.StoreName), err)
		}
		if known.Backup {
			c.Archive.RestoreFrom = known.Store
		}
		k.logger.Info("no object store configured; using the one recorded in the data directory", "store", known.Store)
		return known.Backup, nil
	}
	now, _ := storeOf(c.Tier)
	k.moved = now.Store != known.Store
	return known.Backup && restores && !takesOver, nil
}

// attach returns the options of the opened store, completed from the record. opened is nil if the
// node has no store.
func (k *storeKeeper) attach(opened *tier.Options) *tier.Options {
	if opened == nil {
		k.isRecorded = false
		return nil
	}
	o := *opened
	o.Backup, o.Moved, o.Claim, o.Claimed = k.record.Backup, k.moved, k.claim, k.rememberClaim
	return &o
}

func (k *storeKeeper) claim() tier.Claim {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.record.Claim
}

func (k *storeKeeper) setClaim(c tier.Claim) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.record.Claim = c
}

// rememberClaim records that this node has seen the ledger's claim in the store. A failure does not
// stop tiering, which may be needed to free a full disk.
func (k *storeKeeper) rememberClaim() {
	k.setClaim(tier.ClaimMade)
	if err := k.remember(); err != nil {
		k.logger.Warn("cannot record the store claim; the next start cannot distinguish an empty mount point from a new store", "error", err)
	}
}

// remember records the ledger's store in the data directory.
func (k *storeKeeper) remember() error {
	if !k.isRecorded {
		return nil
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if known, err := readStore(k.fsys, k.dir); err == nil && known != nil && *known == k.record {
		return nil
	}
	b, err := json.MarshalIndent(k.record, "", "  ")
	if err != nil {
		return err
	}
	if err = k.fsys.MkdirAll(k.dir); err == nil {
		err = vfs.WriteFileAtomic(k.fsys, k.dir, identity.StoreName, append(b, '\n'))
	}
	if err != nil {
		return fmt.Errorf("record the object store's location: %w", err)
	}
	return nil
}
