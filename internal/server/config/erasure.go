package config

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// Erasure configures the key store, which holds the keys of subjects.
type Erasure struct {
	// At most one of these two is set. Without either, the node has no key store.
	MasterKeyFile    string
	MasterKeyCommand []string // the program and its arguments
	// MasterKeyProbe is the time between probes of the key service, or ProbeAuto or ProbeOff.
	MasterKeyProbe time.Duration

	Backend string // "dir" or "s3"
	Dir     string // for backend "dir"; empty means KeyStoreName in the data directory
	S3      S3     // without Object Lock, a storage class or a part size
}

// The values of Erasure.MasterKeyProbe that are not intervals.
const (
	ProbeAuto time.Duration = 0
	ProbeOff  time.Duration = -1
)

// KeyStoreName is the folder in a data directory that is the default key store.
const KeyStoreName = "subject-keys"

// HasMasterKey reports whether a source of master keys is configured.
func (e Erasure) HasMasterKey() bool { return e.MasterKeyFile != "" || len(e.MasterKeyCommand) > 0 }

// IsPrivate reports whether the key store is the default folder, which other nodes cannot access.
func (e Erasure) IsPrivate() bool { return e.Backend == "dir" && e.Dir == "" }

// KeyStore returns the location of the key store, in the form that opens a store.
func (c Config) KeyStore() Tier {
	e := &c.Erasure
	return Tier{Backend: e.Backend, Dir: cmp.Or(e.Dir, filepath.Join(c.Node.DataDir, KeyStoreName)), S3: e.S3}
}

func erasureFields(c *Erasure) []field {
	fields := []field{
		{key: "erasure.master_key_file", flag: "master-key-file", to: pathValue(&c.MasterKeyFile, "a file"),
			help: "file with the master key of the key store, 32 random bytes in base64, or aws-kms: and their " +
				"ciphertext; setting it allows writes with a subject; must be the same on every member"},
		{key: "erasure.master_key_command", flag: "master-key-command", to: commandValue{&c.MasterKeyCommand}, private: true,
			help: "command that prints what master_key_file would hold, and replaces that setting; runs without a " +
				"shell, at startup, on SIGHUP and for a probe"},
		{key: "erasure.master_key_probe", to: probeValue{durationValue{&c.MasterKeyProbe, time.Second, 7 * 24 * time.Hour}},
			help: "when a running node checks that the key service still delivers the master keys; auto checks for " +
				"scribe doctor, and the aws-kms: lines of a file also every minute; a duration checks either source at " +
				"that interval; use off for a command that prompts or works only once"},
		{key: "erasure.backend", to: choiceValue{&c.Backend, []string{"dir", "s3"}}, help: "storage backend of the key store"},
		{key: "erasure.dir", to: pathValue(&c.Dir, "a directory"),
			help: "directory for the dir backend, shared by all members; a single node defaults to the " +
				KeyStoreName + " subdirectory of its data directory"},
	}
	onlyForTier := []string{"storage_class", "object_lock", "object_lock_mode", "object_lock_retention", "part_bytes"}
	for _, f := range storeFields(&c.S3) {
		if name := lastPart(f.key); !slices.Contains(onlyForTier, name) {
			f.key = "erasure.s3." + name
			if name == "bucket" {
				f.help += "; must have neither Object Lock nor soft deletion"
			}
			fields = append(fields, f)
		}
	}
	return fields
}

// probeValue is auto, off or an interval.
type probeValue struct{ durationValue }

func (v probeValue) setText(s string) bool {
	switch strings.ToLower(s) {
	case "auto":
		*v.p = ProbeAuto
	case "off", "false": // YAML, as in Helm's values, turns an unquoted off into false
		*v.p = ProbeOff
	default:
		return v.durationValue.setText(s)
	}
	return true
}

func (v probeValue) formatText() string {
	switch *v.p {
	case ProbeAuto:
		return "auto"
	case ProbeOff:
		return "off"
	}
	return v.durationValue.formatText()
}

func (v probeValue) acceptsType(t any) bool { return isBoolean(t) || v.durationValue.acceptsType(t) }
func (v probeValue) describeValid() string  { return "auto, off or " + v.durationValue.describeValid() }

const needsMasterKey = "requires erasure.master_key_file or erasure.master_key_command"

func (l *loader) checkErasure() error {
	e := &l.c.Erasure
	switch {
	case e.MasterKeyFile != "" && len(e.MasterKeyCommand) > 0:
		return l.conflictError("cannot be combined with erasure.master_key_file; remove one of them", "erasure.master_key_command")
	case !e.HasMasterKey() && e.IsPrivate() && e.S3.Bucket == "":
		return nil
	case !e.HasMasterKey():
		return l.conflictError(needsMasterKey, "erasure.dir", "erasure.s3.bucket", "erasure.backend")
	case e.Backend == "dir" && e.S3.Bucket != "":
		return l.conflictError(`requires erasure.backend = "s3"`, "erasure.s3.bucket")
	case e.Backend == "s3":
		if err := l.checkS3("erasure", e.Backend, &e.S3); err != nil {
			return err
		}
		if err := objstore.CheckBucket(e.S3.Bucket); err != nil {
			return l.conflictError(err.Error(), "erasure.s3.bucket")
		}
		if err := objstore.CheckRootPrefix(e.S3.Prefix); err != nil {
			return l.conflictError(err.Error(), "erasure.s3.prefix")
		}
	}
	cold := l.c.Tier
	if cold.Private() {
		cold.Dir = ColdDir(l.c.Node.DataDir)
	}
	if l.c.KeyStore().Overlaps(cold) {
		return l.conflictError("the key store overlaps the cold tier, "+cold.Place()+", whose copies would keep erased keys; "+
			"give the key store a folder or a bucket of its own", "erasure.dir", "erasure.s3.prefix", "erasure.s3.bucket",
			"erasure.master_key_file", "erasure.master_key_command")
	}
	return nil
}
