package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"path/filepath"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/vfs"
)

// maxStoreBytes limits the size of the wiring.StoreName file.
const maxStoreBytes = 64 << 10

// storeRecord is the content of the wiring.StoreName file.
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
	if err == nil && t.Backend == "s3" && t.S3.Endpoint == "" {
		t.S3.Endpoint, t.S3.Region, t.S3.PathStyle = s.Endpoint, s.Region, s.PathStyle
	}
	return t, err
}

func readStore(dir string) (s *storeRecord, err error) {
	name := filepath.Join(dir, wiring.StoreName)
	b, err := vfs.ReadFile(vfs.NewOS(), name, maxStoreBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		err = json.Unmarshal(b, &s)
	}
	if err != nil || s == nil {
		return nil, fmt.Errorf("cannot read the object store's location from %s: %v; set tier.dir or tier.s3.bucket, and remove that file", name, err)
	}
	return s, nil
}

// openStore opens the configured object store, or otherwise the one recorded in the data directory.
func (p *process) openStore() error {
	backup, moved, err := p.findStore()
	if err != nil {
		return err
	}
	if p.tier, err = openTier(p.config, p.logs.Logger, p.registry); err == nil && p.tier != nil {
		p.followStoreCredentials(p.config.Tier)
		p.tier.backup, p.tier.moved = backup, moved
		p.tier.claimed = p.rememberClaim
		// findStore already reported any relevant error
		if known, _ := readStore(p.config.Node.DataDir); known != nil && !moved {
			p.tier.claim = known.Claim
		}
	}
	return err
}

// findStore fills in the store settings from the record if needed. backup reports whether the store
// is a read-only backup. moved reports whether it may differ from the recorded store.
func (p *process) findStore() (backup, moved bool, err error) {
	c := &p.config
	restores, takesOver := c.Archive.RestoreFrom != "", c.Archive.ContinueInArchive
	cluster, err := identity.ClusterOf(vfs.NewOS(), c.Node.DataDir)
	if errors.As(err, new(*identity.RefusedError)) { // fail before creating anything in the directory
		return false, false, err
	}
	if err != nil || cluster == "" { // other directory errors surface when the node is opened
		return restores && !takesOver, false, nil
	}
	known, err := readStore(c.Node.DataDir)
	if err != nil {
		return false, false, err
	}
	if known == nil { // the directory predates the record, when a restore always took over the archive
		return false, true, nil
	}
	if !restores && !c.Tier.Named() {
		if c.Tier, err = known.applyTo(c.Tier); err != nil {
			return false, false, fmt.Errorf("%s: %w", filepath.Join(c.Node.DataDir, wiring.StoreName), err)
		}
		if known.Backup {
			c.Archive.RestoreFrom = known.Store
		}
		p.logs.Info("no object store configured; using the one recorded in the data directory", "store", known.Store)
		return known.Backup, false, nil
	}
	now, _ := storeOf(c.Tier)
	return known.Backup && restores && !takesOver, now.Store != known.Store, nil
}

// rememberClaim records that this node has seen the ledger's claim in the store. A failure does not
// stop tiering, which may be needed to free a full disk.
func (p *process) rememberClaim() {
	p.tier.setClaim(tier.ClaimMade)
	if err := p.rememberStore(); err != nil {
		p.logs.Warn("cannot record the store claim; the next start cannot distinguish an empty mount point from a new store", "error", err)
	}
}

// rememberStore records the ledger's store in the data directory.
func (p *process) rememberStore() error {
	now, ok := storeOf(p.config.Tier)
	if !ok || p.tier == nil {
		return nil
	}
	p.tier.mu.Lock()
	defer p.tier.mu.Unlock()
	now.Backup, now.Claim = p.tier.backup, p.tier.claim
	dir, fsys := p.config.Node.DataDir, vfs.NewOS()
	if known, err := readStore(dir); err == nil && known != nil && *known == now {
		return nil
	}
	b, err := json.MarshalIndent(now, "", "  ")
	if err != nil {
		return err
	}
	if err = fsys.MkdirAll(dir); err == nil {
		err = vfs.WriteFileAtomic(fsys, dir, wiring.StoreName, append(b, '\n'))
	}
	if err != nil {
		return fmt.Errorf("record the object store's location: %w", err)
	}
	return nil
}
