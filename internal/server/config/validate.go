package config

import (
	"fmt"
	"net"
	"reflect"
	"slices"
	"time"
)

// validate rejects invalid combinations of settings.
func (l *loader) validate() error {
	return runChecks(l.checkCluster, l.checkAddrs, l.checkTLS, l.checkAccess, l.checkLimits, l.checkRaft,
		l.checkTierLocation, l.checkArchive, l.checkDiscovery, l.checkTier, l.checkUploads, l.checkRegionTraffic, l.checkBucket,
		l.checkWitness, l.checkErasure, l.checkIgnored)
}

// validateStore is like validate, but checks only the settings of the archive and the key store.
func (l *loader) validateStore() error {
	l.c.Cluster, l.c.Archive.RestoreFrom, l.c.Archive.RestoreFetch = Default().Cluster, "", false
	return runChecks(l.checkArchive, l.checkTier, l.checkUploads, l.checkBucket, l.checkErasure)
}

// runChecks returns the error of the first check that fails.
func runChecks(checks ...func() error) error {
	for _, check := range checks {
		if err := check(); err != nil {
			return err
		}
	}
	return nil
}

// conflictError returns the error for an invalid combination of keys. It attributes the error to
// the first key that was set explicitly, since the user did not choose the defaults.
func (l *loader) conflictError(problem string, keys ...string) error {
	for _, key := range keys {
		if o, ok := l.source[key]; ok {
			return &Error{Source: o.source, Key: o.name, Problem: problem}
		}
	}
	return &Error{Source: "defaults", Key: keys[0], Problem: problem}
}

// minReplaceAfter is how long a member must be silent before the others count it as down.
const minReplaceAfter = 3 * time.Second

func (l *loader) checkCluster() error {
	c := &l.c.Cluster
	switch {
	case c.Bootstrap && len(c.Initial) > 0:
		return l.conflictError("cannot be set with cluster.initial; an initial member uses only one of them",
			"cluster.bootstrap", "cluster.initial")
	case c.Join != "" && len(c.Initial) > 0:
		return l.conflictError("cannot be set with cluster.initial; a node either bootstraps a cluster or joins one",
			"cluster.join", "cluster.initial")
	case c.Join != "" && c.Bootstrap:
		return l.conflictError("cannot be set with cluster.bootstrap; a node either bootstraps a cluster or joins one",
			"cluster.join", "cluster.bootstrap")
	case c.Learner && (c.Bootstrap || len(c.Initial) > 0):
		return l.conflictError("an initial member must be a voter; use cluster.join to add a learner",
			"cluster.learner", "cluster.bootstrap", "cluster.initial")
	case c.ReplaceAfter > 0 && c.ReplaceAfter < minReplaceAfter:
		return l.conflictError("is shorter than the time in which a failure is detected; use at least 3s, or 0 to disable "+
			"replacement", "cluster.replace_after")
	}
	for _, id := range c.InitialAbsent {
		switch {
		case id == l.c.Node.ID:
			return l.conflictError("names this node; to join after the others have bootstrapped the cluster, remove "+
				"cluster.initial and set cluster.join", "cluster.initial_absent")
		case !slices.ContainsFunc(c.Initial, func(p Peer) bool { return p.ID == id }):
			return l.conflictError(fmt.Sprintf("names node %d, which is not in cluster.initial", id), "cluster.initial_absent")
		}
	}
	own := slices.IndexFunc(c.Initial, func(p Peer) bool { return p.ID == l.c.Node.ID })
	if len(c.Initial) == 0 {
		return nil
	}
	if own < 0 {
		id := idValue{&l.c.Node.ID}.formatText()
		return l.conflictError("must name this node too: "+id+"=host:port, because node.id is "+id+
			"; add it, or select a listed node with --node-id", "cluster.initial", "node.id")
	}
	n := &l.c.Network
	if _, ok := l.source["network.raft_addr"]; !ok {
		n.RaftAddr = c.Initial[own].RaftAddr
	}
	if n.AdvertiseRaft != "" && n.AdvertiseRaft != c.Initial[own].RaftAddr {
		return l.conflictError("an initial member must advertise its address in cluster.initial, "+c.Initial[own].RaftAddr+
			"; remove network.advertise_raft", "network.advertise_raft", "cluster.initial")
	}
	return nil
}

func (l *loader) checkAddrs() error {
	n := &l.c.Network
	_, port, err := net.SplitHostPort(n.ListenAddr)
	if err == nil && port != "0" && n.ListenAddr == n.RaftAddr {
		return l.conflictError("HTTP and raft cannot both listen on "+n.ListenAddr+"; give them different ports",
			"network.listen_addr", "network.raft_addr")
	}
	return nil
}

func (l *loader) checkTLS() error {
	t, c := &l.c.TLS, &l.c.Cluster
	secretAlone := c.HasSecret() && c.TLSCertFile == "" && c.TLSKeyFile == ""
	if secretAlone && c.TLS == "off" {
		c.TLS = "require" // authentication by secret requires TLS
	}
	if _, isSet := l.source["tls.close_expired_clients"]; !isSet {
		t.CloseExpiredClients = t.ClientCAFile != ""
	}
	switch {
	case c.Secret != "" && c.SecretFile != "":
		return l.conflictError("and cluster.secret are both set; set only one of them", "cluster.secret_file")
	case c.TLS != "off" && !secretAlone && (c.TLSCAFile == "" || c.TLSCertFile == "" || c.TLSKeyFile == ""):
		return l.conflictError("TLS between members requires either a cluster secret alone, or cluster.tls_ca_file, "+
			"cluster.tls_cert_file and cluster.tls_key_file", "cluster.tls")
	case c.TLS == "off" && c.HasSecret():
		return l.conflictError("requires TLS between members: set cluster.tls or remove the secret", "cluster.secret_file", "cluster.secret")
	case t.CertFile != "" && t.KeyFile == "":
		return l.conflictError("requires a private key in tls.key_file", "tls.cert_file")
	case t.CertFile == "" && t.KeyFile != "":
		return l.conflictError("requires a certificate in tls.cert_file", "tls.key_file")
	case t.CertFile == "" && t.ClientCAFile != "":
		return l.conflictError("client certificates require TLS: also set tls.cert_file and tls.key_file", "tls.client_ca_file")
	case t.CloseExpiredClients && t.ClientCAFile == "":
		return l.conflictError("applies only to client certificates: also set tls.client_ca_file, or remove this setting",
			"tls.close_expired_clients")
	}
	return nil
}

func (l *loader) checkAccess() error {
	c := &l.c.Cluster
	switch {
	case c.JoinKey != "" && c.JoinKeyFile != "":
		return l.conflictError("and cluster.join_key are both set; set only one of them", "cluster.join_key_file")
	case c.Join == "" && (c.JoinKey != "" || c.JoinKeyFile != ""):
		return l.conflictError("requires cluster.join", "cluster.join_key_file", "cluster.join_key")
	case l.c.Access.AdminKeyFile != "" && l.c.Access.AdminKey != "":
		return l.conflictError("and access.admin_key are both set; set only one of them", "access.admin_key_file")
	case l.c.Access.HasAdminKey() && l.c.Archive.ReadOnly:
		return l.conflictError("a read-only node cannot protect a ledger; remove this setting", "access.admin_key_file", "access.admin_key")
	case !reflect.ValueOf(l.c.Signing).IsZero() && l.c.Archive.ReadOnly:
		return l.conflictError("a read-only node does not sign checkpoints; remove this setting",
			"signing.key_file", "signing.origin", "signing.last_checkpoint", "signing.holders", "signing.wrap_key")
	case l.c.Signing.WrapKey && !l.c.Erasure.HasMasterKey():
		return l.conflictError(needsMasterKey, "signing.wrap_key")
	}
	return nil
}

func (l *loader) checkLimits() error {
	m := &l.c.Limits
	if _, ok := l.source["limits.max_batch_bytes"]; !ok {
		m.MaxBatchBytes = min(m.MaxBatchBytes, m.MaxInflightBytes)
	}
	if least := max(m.MaxValueBytes, m.MaxBatchBytes); m.MaxInflightBytes < least {
		return l.conflictError("must fit the largest value and batch: max_inflight_bytes must be at least "+
			FormatSize(least), "limits.max_inflight_bytes", "limits.max_value_bytes", "limits.max_batch_bytes")
	}
	return nil
}

// maxElectionBeats matches the limit in package raft.
const maxElectionBeats = 1 << 20

func (l *loader) checkRaft() error {
	r := &l.c.Raft
	switch {
	case r.ElectionMin < 2*r.Heartbeat:
		return l.conflictError("the election timeout must span two heartbeats: election_min must be at least "+formatDuration(2*r.Heartbeat), "raft.election_min", "raft.heartbeat")
	case r.ElectionMin > maxElectionBeats*r.Heartbeat || r.ElectionMax > 2*maxElectionBeats*r.Heartbeat:
		return l.conflictError("is too short for the election timeouts, which are limited to about a million heartbeats", "raft.heartbeat")
	case r.ElectionMax <= r.ElectionMin:
		return l.conflictError("the election timeout range is empty: election_max must be more than "+
			formatDuration(r.ElectionMin), "raft.election_max", "raft.election_min")
	}
	return nil
}

func (l *loader) checkTier() error { return l.checkS3("tier", l.c.Tier.Backend, &l.c.Tier.S3) }

// checkS3 validates the S3 settings of a section.
func (l *loader) checkS3(section, backend string, s *S3) error {
	s3 := section + ".s3."
	switch {
	case backend == "s3" && s.Bucket == "":
		return l.conflictError("backend s3 needs "+s3+"bucket", section+".backend", s3+"bucket")
	case backend == "s3" && s.Region == "":
		return l.conflictError("backend s3 needs a region; use us-east-1 for a store without regions", s3+"region")
	case backend == "s3" && s.Endpoint != "" && !isValidURL(s.Endpoint):
		// Only an AWS variable gets here, because a setting is validated when it is parsed.
		return l.conflictError("must be "+urlValue{}.describeValid()+"; correct it, or set "+s3+"endpoint or "+s3+"region", s3+"endpoint")
	case s.AccessKeyID != "" && s.SecretAccessKey == "":
		return l.conflictError("requires "+s3+"secret_access_key", s3+"access_key_id", s3+"access_key_id_file")
	case s.AccessKeyID == "" && s.SecretAccessKey != "":
		return l.conflictError("requires "+s3+"access_key_id", s3+"secret_access_key", s3+"secret_access_key_file")
	case s.SSEKMSKeyID != "" && s.SSE != "aws:kms":
		return l.conflictError("requires "+s3+`sse = "aws:kms"`, s3+"sse_kms_key_id")
	}
	return nil
}

// checkArchive validates the archive settings and makes the archive's bucket the cold tier.
func (l *loader) checkArchive() error {
	a, founds := &l.c.Archive, []string{"cluster.initial", "cluster.bootstrap", "cluster.join"}
	switch {
	case a.ReadOnly && a.Bucket == "":
		return l.conflictError("requires a bucket to serve: --bucket s3://bucket/prefix", "archive.read_only")
	case a.Bucket != "" && !a.ReadOnly:
		return l.conflictError("requires --read-only; for a writable node, set tier.s3.bucket or tier.dir", "archive.bucket")
	case a.RestoreFetch && a.RestoreFrom == "":
		return l.conflictError("requires a bucket to restore from: --restore-from s3://bucket/prefix", "archive.restore_fetch")
	case a.ReadOnly && a.RestoreFrom != "":
		return l.conflictError("creates a writable ledger; a read-only node needs only --bucket", "archive.restore_from")
	case a.ReadOnly && (len(l.c.Cluster.Initial) > 0 || l.c.Cluster.Bootstrap || l.c.Cluster.Join != ""):
		return l.conflictError("a read-only node is not a cluster member; remove this setting or archive.read_only", founds...)
	case a.RestoreFrom != "" && l.c.Cluster.Join != "" && !l.c.Seeks():
		return l.conflictError("a node that joins gets its ledger from the cluster; only initial members can restore", "archive.restore_from")
	case a.ReadOnly:
		return l.useBucketAsTier(a.Bucket, "archive.bucket")
	case a.RestoreFrom != "":
		return l.useRestoreBucket(a.RestoreFrom)
	}
	return nil
}

func (l *loader) useBucketAsTier(url, key string) error {
	t, err := l.c.Tier.At(url)
	if err != nil {
		return l.conflictError(err.Error(), key)
	}
	l.c.Tier = t
	return nil
}

// useRestoreBucket sets the cold tier to the bucket that the node restores from, because the
// ledger's segments are stored there. If the settings name another store, that store stays the cold
// tier, and the restore downloads the segments. Any other explicit tier setting must agree with the
// bucket, or a restart without archive.restore_from would switch stores.
func (l *loader) useRestoreBucket(url string) error {
	was := l.c.Tier
	if err := l.useBucketAsTier(url, "archive.restore_from"); err != nil {
		return err
	}
	now := l.c.Tier
	l.c.Archive.ContinueInArchive = was.Named()
	elsewhere := was.Place() != now.Place()
	for _, c := range []struct {
		key     string
		differs bool
	}{
		{"tier.backend", was.Backend != now.Backend},
		{"tier.s3.bucket", now.Backend == "s3" && elsewhere},
		{"tier.s3.prefix", now.Backend == "s3" && was.S3.Prefix != now.S3.Prefix},
		{"tier.dir", now.Backend == "dir" && elsewhere},
	} {
		if _, set := l.source[c.key]; !set || !c.differs {
			continue
		}
		if was.Named() && was.Backend != "none" {
			l.c.Tier, l.c.Archive.RestoreCopies = was, true
			return nil
		}
		return l.conflictError("refers to a different store than archive.restore_from, "+now.Place()+
			", but does not configure a cold tier; remove the setting, or set tier.backend and the store's whole location", c.key)
	}
	return nil
}

func (l *loader) checkWitness() error {
	w := &l.c.Witness
	switch {
	case w.Required && w.PolicyFile == "":
		return l.conflictError("requires witness.policy_file", "witness.required")
	case w.PolicyFile != "" && l.c.Archive.ReadOnly:
		return l.conflictError("a read-only node creates no checkpoints to cosign; remove this setting", "witness.policy_file")
	}
	return nil
}
