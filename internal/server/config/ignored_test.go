package config

import (
	"strings"
	"testing"
)

// variables returns the environment for settings such as "TIER_DIR=d TIER_BACKEND=s3".
func variables(settings string) (environ []string) {
	for setting := range strings.FieldsSeq(settings) {
		if !strings.HasPrefix(setting, awsPrefix) {
			setting = envPrefix + setting
		}
		environ = append(environ, setting)
	}
	return environ
}

func TestSettingWithoutEffectIsRejected(t *testing.T) {
	const (
		bucket    = "TIER_BACKEND=s3 TIER_S3_BUCKET=archive "
		masterKey = "ERASURE_MASTER_KEY_FILE=m "
		keyBucket = masterKey + "ERASURE_BACKEND=s3 ERASURE_S3_BUCKET=keys "
		members   = "CLUSTER_TLS=require CLUSTER_TLS_CA_FILE=a CLUSTER_TLS_CERT_FILE=c CLUSTER_TLS_KEY_FILE=k "
		https     = "TLS_CERT_FILE=c TLS_KEY_FILE=k "
	)
	for _, tc := range []struct{ setting, rejectedWith, acceptedWith string }{
		{"TIER_S3_BUCKET=archive", "", "TIER_BACKEND=s3"},
		{"TIER_S3_BUCKET=archive", "TIER_BACKEND=none", "ARCHIVE_READ_ONLY=true ARCHIVE_BUCKET=d"},
		{"TIER_S3_BUCKET=archive", "ARCHIVE_RESTORE_FROM=s3://backup", "TIER_BACKEND=s3 ARCHIVE_RESTORE_FROM=s3://backup"},
		{"TIER_S3_PREFIX=p", "TIER_DIR=d", bucket},
		{"TIER_DIR=d", bucket, ""},
		{"TIER_DIR=d", "TIER_BACKEND=none", "TIER_S3_ENDPOINT=http://h TIER_S3_REGION=r TIER_S3_PATH_STYLE=true"},
		{"TIER_S3_OBJECT_LOCK=true", "TIER_DIR=d", bucket},
		{"TIER_S3_OBJECT_LOCK_MODE=compliance", bucket, bucket + "TIER_S3_OBJECT_LOCK=true"},
		{"TIER_S3_OBJECT_LOCK_RETENTION=365d", bucket, bucket + "TIER_S3_OBJECT_LOCK=true"},
		{"TIER_S3_SSE=AES256", "", "ARCHIVE_RESTORE_FROM=s3://backup"},
		{"TIER_S3_STORAGE_CLASS=GLACIER_IR", "", bucket},
		{"TIER_POLICY_MAX_LOCAL_BYTES=1G", "TIER_BACKEND=none", ""},
		{"ERASURE_DIR=d", keyBucket, masterKey},
		{"ERASURE_S3_PREFIX=p", masterKey, keyBucket},
		{"ERASURE_S3_SSE=AES256", "ERASURE_S3_REGION=r", keyBucket},
		{"ERASURE_MASTER_KEY_PROBE=1m", "", masterKey},
		{"CLUSTER_TLS_CERT_FILE=c", "CLUSTER_TLS_CA_FILE=a CLUSTER_TLS_KEY_FILE=k", members},
		{"CLUSTER_TLS_CERT_FILE=c", "", members + "CLUSTER_TLS=off"},
		{"CLUSTER_TLS_CA_FILE=a", "CLUSTER_SECRET_FILE=s", "CLUSTER_JOIN=https://h:1"},
		{"CLUSTER_TLS_SERVER_NAME=n", "CLUSTER_SECRET_FILE=s", members},
		{"TLS_MIN_VERSION=1.2", "", https},
		{"DISCOVERY_PORT=9002", "DISCOVERY_SEEDS=127.0.0.1:1", "CLUSTER_EXPECT=3"},
	} {
		name, _, _ := strings.Cut(envPrefix+tc.setting, "=")
		_, err := Load(nil, variables(tc.rejectedWith+" "+tc.setting), fileOf(""))
		if err == nil || !strings.Contains(err.Error(), name+": has no effect") {
			t.Errorf("%s with %q: %v", tc.setting, tc.rejectedWith, err)
		}
		if _, err := Load(nil, variables(tc.acceptedWith+" "+tc.setting), fileOf("")); err != nil {
			t.Errorf("%s with %q: %v", tc.setting, tc.acceptedWith, err)
		}
	}
}

func TestValueThatCannotApplyIsRejected(t *testing.T) {
	for setting, want := range map[string]string{
		"TIER_S3_STORAGE_CLASS=GLACIER":      "cannot be read back",
		"TIER_S3_STORAGE_CLASS=deep_archive": "cannot be read back",
		"CLUSTER_REPLACE_AFTER=2s":           "at least 3s",
	} {
		_, err := Load(nil, variables("TIER_BACKEND=s3 TIER_S3_BUCKET=archive "+setting), fileOf(""))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", setting, err)
		}
	}
	if _, err := LoadStore("s3://backup", variables("TIER_S3_STORAGE_CLASS=GLACIER"), fileOf("")); err == nil {
		t.Error("a backup may use a class that cannot be read back")
	}
}
