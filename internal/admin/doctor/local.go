package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/diag"
	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/security/certs"
	"github.com/scribe-ledger/scribe/internal/server/config"
)

// Where locates the node on this machine.
type Where struct {
	ConfigFile string // optional
	Dir        string // defaults to the configured directory
	User       string // the service's user; defaults to the owner of Dir
	Environ    []string
}

// ReadLocal reads a node's configuration, certificates and data directory. It checks a stopped
// node's directory for corruption until ctx is done.
func ReadLocal(ctx context.Context, w Where) *Local {
	l := &Local{ConfigFile: w.ConfigFile, Dir: w.Dir}
	c, loaded := l.readConfig(w)
	if loaded {
		l.Dir, l.settings, l.logFile, l.secrets = c.Node.DataDir, c.Shareable(), c.Log.File, c.Secrets(w.Environ, diag.ReadSecrets)
		l.readCertificate(certs.Files{Cert: c.TLS.CertFile, Key: c.TLS.KeyFile, CA: c.TLS.ClientCAFile})
		if c.Cluster.TLS != "off" {
			l.readCertificate(certs.Files{Cert: c.Cluster.TLSCertFile, Key: c.Cluster.TLSKeyFile, CA: c.Cluster.TLSCAFile})
		}
	}
	var record *identity.Record
	if l.Dir != "" && !c.Archive.ReadOnly {
		record = l.readDir(ctx, c.Storage, w.User)
	}
	var addrs []string
	if record != nil {
		addrs, l.own = recordedAddrs(l.Dir, record)
	}
	if record != nil && loaded && l.Stopped {
		l.checkConfigMatch(c, record)
	}
	own := config.Dialable(cmp.Or(c.Network.AdvertiseHTTP, c.Network.ListenAddr))
	l.own = append(l.own, own)
	if len(addrs) == 0 || w.ConfigFile != "" || isSet(c, "network.listen_addr") {
		addrs = slices.Insert(addrs, 0, own)
	}
	scheme := "http://"
	if c.TLS.On() {
		scheme = "https://"
	}
	for _, addr := range addrs {
		l.Endpoints = append(l.Endpoints, scheme+addr)
	}
	return l
}

// readConfig loads the configuration, or returns the defaults if it cannot.
func (l *Local) readConfig(w Where) (c config.Config, loaded bool) {
	args := []string{"config", "print"} // this mode records the origin of each value
	if w.ConfigFile != "" {
		args = append(args, "--config="+w.ConfigFile)
	}
	if w.Dir != "" {
		args = append(args, "--data-dir="+w.Dir)
	}
	var last error
	c, err := config.Load(args, w.Environ, func(name string) (b []byte, _ error) {
		b, last = config.ReadFile(name)
		return b, last
	})
	if err == nil {
		return c, true
	}
	if wrong := new(config.Error); !l.notePermissionError(last) && errors.As(err, &wrong) {
		l.ConfigError, l.configWhere = wrong.Error(), wrong.Source+": "+wrong.Key+" is invalid"
	}
	return config.Default(), false
}

// notePermissionError records err and returns true if it is a permission error, which concerns this
// user and not the node.
func (l *Local) notePermissionError(err error) bool {
	if !errors.Is(err, fs.ErrPermission) {
		return false
	}
	l.Unreadable = cmp.Or(l.Unreadable, err.Error())
	return true
}

func (l *Local) readCertificate(files certs.Files) {
	if files.Cert == "" {
		return
	}
	for _, name := range []string{files.Cert, files.Key, files.CA} {
		if f, err := os.Open(name); err == nil {
			f.Close()
		} else if l.notePermissionError(err) {
			return
		}
	}
	if s, err := certs.NewServer(certs.ServerOptions{Files: files}); err != nil {
		l.BadCertificates = append(l.BadCertificates, err.Error())
	} else if problem := s.Problem(); problem != "" {
		l.ExpiringCertificates = append(l.ExpiringCertificates, files.Cert+": "+problem)
	}
}

// checkConfigMatch detects a configuration that no longer matches the directory or the machine.
func (l *Local) checkConfigMatch(c config.Config, record *identity.Record) {
	id := record.NodeID // unless configured here, the ID may come from a flag
	if isSet(c, "node.id") {
		id = c.Node.ID
	}
	var listed []bootstrap.InitialMember
	for _, p := range c.Cluster.InitialMembers() {
		listed = append(listed, bootstrap.InitialMember{NodeID: p.ID, RaftAddr: p.RaftAddr})
	}
	moved := func(a, b bootstrap.InitialMember) bool { return a.NodeID == b.NodeID && a.RaftAddr != b.RaftAddr }
	if err := record.Check(l.Dir, id, listed); err != nil {
		if id == record.NodeID && slices.EqualFunc(listed, record.Listed(), moved) {
			l.Moved = fmt.Sprintf("%s records the members at %s, but cluster.initial lists %s", l.Dir, bootstrap.List(record.Listed()), bootstrap.List(listed))
		} else {
			l.Mismatch = err.Error()
		}
	} else if c.Node.ID == id && isElsewhere(c.Network.RaftAddr) {
		l.Moved = fmt.Sprintf("node %d is configured to listen on %s, but this machine has no such address", id, c.Network.RaftAddr)
	}
}

func isSet(c config.Config, key string) bool {
	return slices.ContainsFunc(c.Settings, func(s config.Setting) bool { return s.Key == key && s.Origin != "default" })
}

// isElsewhere reports whether addr's host is an IP address that no local interface has.
func isElsewhere(addr string) bool {
	host, _, _ := net.SplitHostPort(addr)
	ip := net.ParseIP(host)
	if ip == nil || ip.IsLoopback() || ip.IsUnspecified() {
		return false
	}
	own, err := net.InterfaceAddrs()
	return err == nil && !slices.ContainsFunc(own, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(ip)
	})
}
