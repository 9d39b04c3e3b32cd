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
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/vfs"
)

// storeName is the file in a data directory that says where the ledger's object store is. Segments may be there alone, so a start
// that names no store goes on with that one. It holds no credentials.
const (
	storeName     = "STORE"
	maxStoreBytes = 64 << 10
)

// knownStore is what the file says.
type knownStore struct {
	Store     string `json:"store"` // a URL as config.Tier.At takes it
	Endpoint  string `json:"endpoint,omitempty"`
	Region    string `json:"region,omitempty"`
	PathStyle bool   `json:"path_style,omitempty"`
	Backup    bool   `json:"backup,omitempty"` // the ledger was restored from it, and only reads it

	Claim tier.Claim `json:"claim,omitempty"` // until this node has seen the ledger's claim there
}

// storeOf describes the store of a configuration; false for one that every start finds by itself, and for none.
func storeOf(t config.Tier) (s knownStore, ok bool) {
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

// in is a configuration's tier with this store in it.
func (s *knownStore) in(t config.Tier) (config.Tier, error) {
	t, err := t.At(s.Store)
	if err == nil && t.Backend == "s3" && t.S3.Endpoint == "" {
		t.S3.Endpoint, t.S3.Region, t.S3.PathStyle = s.Endpoint, s.Region, s.PathStyle
	}
	return t, err
}

func readStore(dir string) (s *knownStore, err error) {
	name := filepath.Join(dir, storeName)
	b, err := vfs.ReadFile(vfs.NewOS(), name, maxStoreBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		err = json.Unmarshal(b, &s)
	}
	if err != nil || s == nil {
		return nil, fmt.Errorf("%s does not say where the object store is: %v; name the store, by tier.dir or tier.s3.bucket, and "+
			"remove that file", name, err)
	}
	return s, nil
}

// openStore opens the object store that the ledger's segments are in: the one that the configuration names, else the one that the
// directory remembers.
func (p *process) openStore() error {
	backup, moved, err := p.findStore()
	if err != nil {
		return err
	}
	if p.tier, err = openTier(p.config, p.logs.Logger, p.registry); err == nil && p.tier != nil {
		p.tier.backup, p.tier.moved = backup, moved
		p.tier.claimed = p.rememberClaim
		if known, _ := readStore(p.config.Node.DataDir); known != nil && !moved { // findStore has reported an error that matters
			p.tier.claim = known.Claim
		}
	}
	return err
}

// findStore has the configuration name the store. It says whether that is a backup, which is only read, and whether it may be
// another one than the directory's.
func (p *process) findStore() (backup, moved bool, err error) {
	c := &p.config
	restores, goesOn := c.Archive.RestoreFrom != "", c.Archive.GoOnThere
	cluster, err := identity.ClusterOf(vfs.NewOS(), c.Node.DataDir)
	if errors.As(err, new(*identity.RefusedError)) { // before a folder is made in it
		return false, false, err
	}
	if err != nil || cluster == "" { // what else is wrong with a directory shows when the node is opened
		return restores && !goesOn, false, nil
	}
	known, err := readStore(c.Node.DataDir)
	if err != nil {
		return false, false, err
	}
	if known == nil { // it is from before there was such a file: who restored it took the archive over
		return false, true, nil
	}
	if !restores && !c.Tier.Named() {
		if c.Tier, err = known.in(c.Tier); err != nil {
			return false, false, fmt.Errorf("%s: %w", filepath.Join(c.Node.DataDir, storeName), err)
		}
		if known.Backup {
			c.Archive.RestoreFrom = known.Store
		}
		p.logs.Info("the configuration names no object store, so the one that the ledger is in is used", "store", known.Store)
		return known.Backup, false, nil
	}
	now, _ := storeOf(c.Tier)
	return known.Backup && restores && !goesOn, now.Store != known.Store, nil
}

// rememberClaim notes that the store has the ledger's claim. A failure does not stop the tier, which may be what frees a full disk.
func (p *process) rememberClaim() {
	p.tier.setClaim(tier.ClaimMade)
	if err := p.rememberStore(); err != nil {
		p.logs.Warn("the next start cannot tell an empty mount point from a new store", "error", err)
	}
}

// rememberStore notes which store the ledger is in.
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
		err = vfs.WriteFileAtomic(fsys, dir, storeName, append(b, '\n'))
	}
	if err != nil {
		return fmt.Errorf("note which object store the ledger is in: %w", err)
	}
	return nil
}
