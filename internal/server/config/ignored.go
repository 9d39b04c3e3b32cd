package config

import (
	"slices"
	"strings"
)

// A setting does what it says, or the node does not start. The checks in this file reject a setting that
// names a place, a protection or a limit which the node would not use. A setting that only tunes a
// feature, such as a timeout, promises nothing while that feature is off, and is accepted.

// A requirement is a condition without which some settings have no effect.
type requirement struct {
	keys   []string
	isMet  bool
	remedy string // follows "has no effect"
}

// checkRequirements returns an error for the first setting that was changed although its requirement is
// not met.
func (l *loader) checkRequirements(all ...requirement) error {
	for _, r := range all {
		if i := slices.IndexFunc(r.keys, l.isChanged); i >= 0 && !r.isMet {
			return l.conflictError("has no effect "+r.remedy+", or remove this setting", r.keys[i])
		}
	}
	return nil
}

// isChanged reports whether the user has given a setting another value than its default. Being set is
// not enough, because a copy of the example file sets every key. The AWS SDK's variables do not count,
// because they may be meant for another program.
func (l *loader) isChanged(key string) bool {
	from, isSet := l.source[key]
	if !isSet || strings.HasPrefix(from.name, awsPrefix) {
		return false
	}
	defaults := Default()
	return l.byKey[key].to.formatText() != newLoader(&defaults).byKey[key].to.formatText()
}

// checkTierLocation rejects the location of a store that tier.backend does not select. It must run before
// checkArchive, which replaces the backend and the location with those of an archive's URL.
func (l *loader) checkTierLocation() error {
	if l.c.Archive.ReadOnly {
		return nil // a reader may share a member's settings, and archive.bucket overrides their location
	}
	backend := l.c.Tier.Backend
	while := `while tier.backend is "` + backend + `"; `
	return l.checkRequirements(
		requirement{[]string{"tier.s3.bucket", "tier.s3.prefix"}, backend == "s3",
			while + `set tier.backend = "s3" (SCRIBE_TIER_BACKEND=s3) to use the bucket`},
		requirement{[]string{"tier.dir"}, backend == "dir",
			while + `set tier.backend = "dir" (SCRIBE_TIER_BACKEND=dir) to use the directory`},
	)
}

// checkIgnored rejects the other settings that would have no effect. It must run last, because the other
// checks derive some of the values that it reads.
//
// A bucket's endpoint, region and credentials are accepted with any backend. They describe a service, and
// a shell exports them for all of its nodes and commands. The recorded store and s3:// URLs use them too.
func (l *loader) checkIgnored() error {
	c := &l.c.Cluster
	tier, keys, discovery := &l.c.Tier, &l.c.Erasure, &l.c.Discovery
	hasMemberCertificate := c.TLS != "off" && c.TLSCertFile != ""
	// A rolling migration changes only cluster.tls, also back to "off", and leaves the files configured.
	_, hasTLSMode := l.source["cluster.tls"]
	isTurnedOff := hasTLSMode && c.TLS == "off" && c.TLSCertFile != ""
	// Members often share one file, in which the CA is for those that join over HTTPS.
	mayJoinWithTLS := c.Join != "" || l.c.TLS.On()

	return l.checkRequirements(
		requirement{[]string{"cluster.tls_cert_file", "cluster.tls_key_file"}, c.TLS != "off" || isTurnedOff,
			`without cluster.tls; set cluster.tls = "require" to protect the raft port`},
		requirement{[]string{"cluster.tls_ca_file"}, hasMemberCertificate || isTurnedOff || mayJoinWithTLS,
			"without member certificates; set cluster.tls, cluster.tls_cert_file and cluster.tls_key_file"},
		requirement{[]string{"cluster.tls_server_name"}, hasMemberCertificate || isTurnedOff,
			"without member certificates; set cluster.tls, cluster.tls_cert_file and cluster.tls_key_file"},
		requirement{[]string{"tls.min_version"}, l.c.TLS.On(),
			"on plain HTTP; set tls.cert_file and tls.key_file"},
		requirement{[]string{"discovery.port"}, discovery.Broadcast || discovery.Multicast != "",
			"without discovery by UDP; set discovery.broadcast or discovery.multicast"},
		requirement{[]string{"tier.s3.object_lock", "tier.s3.sse", "tier.s3.storage_class"}, tier.Backend == "s3" || l.c.Archive.ReadOnly,
			`unless the cold tier is a bucket; set tier.backend = "s3" and tier.s3.bucket`},
		requirement{[]string{"tier.policy.max_local_bytes"}, tier.Backend != "none",
			`while tier.backend is "none", because only uploaded segments can be evicted; configure a cold tier`},
		requirement{[]string{"erasure.dir"}, keys.Backend == "dir",
			`while erasure.backend is "s3"; set erasure.backend = "dir" to use the directory`},
		requirement{[]string{"erasure.s3.prefix", "erasure.s3.sse"}, keys.Backend == "s3",
			`unless the key store is a bucket; set erasure.backend = "s3" and erasure.s3.bucket`},
		requirement{[]string{"erasure.master_key_probe"}, keys.HasMasterKey() || keys.MasterKeyProbe == ProbeOff,
			"without a master key; set erasure.master_key_file or erasure.master_key_command"},
	)
}

// checkUploads rejects the settings with which uploads would not be what the user expects. They apply to
// the commands that write backups too.
func (l *loader) checkUploads() error {
	s := &l.c.Tier.S3
	needsRestoreToRead := slices.Contains([]string{"GLACIER", "DEEP_ARCHIVE"}, strings.ToUpper(s.StorageClass))
	if needsRestoreToRead {
		return l.conflictError("objects in the class "+s.StorageClass+" cannot be read back, so no upload could be verified; "+
			"use a class that is read directly, such as STANDARD_IA or GLACIER_IR", "tier.s3.storage_class")
	}

	return l.checkRequirements(requirement{[]string{"tier.s3.object_lock_mode", "tier.s3.object_lock_retention"}, s.ObjectLock,
		"without Object Lock; set tier.s3.object_lock = true"})
}
