package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/server/config"
)

// A port without authentication may listen beyond loopback only with network.allow_unprotected. Without
// that setting the process exits, so that a rolling upgrade stops at the first such node.
//
// The settings alone decide whether the raft port is protected. The HTTP port may instead rely on the
// ledger's access keys, which a node may have to join, restore or catch up to see. Until then, the node
// has a keyRequirement: it is not ready, and responds with 503.

// keyVerdictWait is how long an open node without access keys waits for a leader that may have some.
// The node may have been down when the ledger got its first access key.
const keyVerdictWait = 10 * time.Second

// unknownProtection is the reason why such a node rejects requests.
const unknownProtection = "this node listens beyond loopback, and does not know yet whether the ledger has access keys"

func unprotectedRaftError(c config.Config) error {
	return &config.Error{Source: "configuration", Key: "network.raft_addr", Problem: c.Network.RaftAddr +
		" is reachable from other machines, and anyone who reaches it could act as a member; protect it with " +
		`cluster.secret_file or member certificates (a running cluster starts with cluster.tls = "accept"), ` +
		"listen on 127.0.0.1, or set network.allow_unprotected (--allow-unprotected)"}
}

func unprotectedHTTPError(c config.Config) error {
	protections := "access.admin_key_file (--admin-key-file, from scribe key new; every client then needs an access key) " +
		"or tls.client_ca_file"
	if c.Archive.ReadOnly {
		protections = "tls.client_ca_file"
	}
	return &config.Error{Source: "configuration", Key: "network.listen_addr", Problem: c.Network.ListenAddr +
		" is reachable from other machines, and the ledger has no access keys; protect it with " + protections +
		", listen on 127.0.0.1, or set network.allow_unprotected (--allow-unprotected) and list the host names " +
		"that clients use in access.allowed_hosts"}
}

// ports states which of a node's ports listen beyond loopback.
type ports struct{ isHTTPWide, isRaftWide bool }

// reliesOnLedgerKeys reports whether only access keys in the ledger can allow the HTTP port.
func (w ports) reliesOnLedgerKeys(c config.Config) bool {
	return w.isHTTPWide && !c.Network.AllowUnprotected && c.TLS.ClientCAFile == "" && !c.Access.HasAdminKey()
}

// check returns an error if a port is known to be unprotected before the ledger is opened.
func (w ports) check(c config.Config) error {
	var errs []error
	if w.reliesOnLedgerKeys(c) && createsEmptyLedger(c) {
		errs = append(errs, unprotectedHTTPError(c))
	}
	if w.isRaftWide && c.Cluster.TLS == "off" && !c.Network.AllowUnprotected {
		errs = append(errs, unprotectedRaftError(c))
	}
	return errors.Join(errs...)
}

// checkPorts predicts for --check-config whether the ports would keep the node from starting. It cannot
// ask a leader, so it judges an existing ledger by what the data directory records.
func checkPorts(c config.Config) error {
	w := ports{isHTTPWide: !resolvesToLoopback(c.Network.ListenAddr)}
	w.isRaftWide = !c.Archive.ReadOnly && c.Cluster.TLS == "off" && !resolvesToLoopback(c.Network.RaftAddr)
	if err := w.check(c); err != nil {
		return err
	}
	if !w.reliesOnLedgerKeys(c) || c.Archive.ReadOnly {
		return nil
	}

	if hasCluster(c.Node.DataDir) && !isProtectedDir(c.Node.DataDir) {
		return unprotectedHTTPError(c)
	}
	return nil
}

// resolvesToLoopback reports whether a listener at addr would be reachable only from this machine.
func resolvesToLoopback(addr string) bool {
	resolved, err := net.ResolveTCPAddr("tcp", addr)
	return err == nil && resolved.IP.IsLoopback()
}

// checkListeners returns an error if a bound port is known to be unprotected, and otherwise notes
// whether the HTTP port relies on the ledger's access keys. raft is nil for a reader.
func (p *process) checkListeners(http, raft net.Listener) error {
	w := ports{isHTTPWide: isBeyondLoopback(http), isRaftWide: isBeyondLoopback(raft)}
	p.reliesOnLedgerKeys = w.reliesOnLedgerKeys(p.config)
	return w.check(p.config)
}

// checkLedgerKeys returns an error if the HTTP port relies on access keys, and the open node knows of
// none. A node that expects to receive some, or has only just joined, passes for now.
func (p *process) checkLedgerKeys() error {
	if !p.reliesOnLedgerKeys {
		return nil
	}
	if keys, err := p.node.Access(); err != nil || keys.Protected() {
		return nil
	}
	return unprotectedHTTPError(p.config)
}

// errJoinsUnprotected indicates that the cluster to join has no access keys, although the node needs them.
var errJoinsUnprotected = errors.New("the ledger has no access keys")

// checkMemberHasKeys returns errJoinsUnprotected if the current contact's ledger has no access keys. A
// node that found this out after its join would exit as a member, and could cost the cluster its quorum.
// It leaves an unexpected response to the join request, which explains it.
func (j *joiner) checkMemberHasKeys(ctx context.Context) error {
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}
	if j.tls.TLS != nil {
		transport.TLSClientConfig = j.tls.TLS(false)
	}
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(j.endpoint, "/")+"/v1/whoami", nil)
	if err != nil {
		return err
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusInternalServerError {
		return fmt.Errorf("%s cannot tell yet whether the ledger has access keys: %s", j.endpoint, response.Status)
	}

	var caller struct {
		Protected *bool `json:"protected"`
	}
	_ = json.NewDecoder(io.LimitReader(response.Body, 1<<16)).Decode(&caller) // any other body leaves Protected nil
	if caller.Protected != nil && !*caller.Protected {
		return errJoinsUnprotected
	}
	return nil
}
