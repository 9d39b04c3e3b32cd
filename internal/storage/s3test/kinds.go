package s3test

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// The available servers.
const (
	VersityGW = "versitygw"
	MinIO     = "minio"
	SeaweedFS = "seaweedfs"
	Ceph      = "ceph"
)

// KMSKey is the ID of the encryption key that MinIO and Ceph have.
const KMSKey = "scribe-key"

// launchers start each kind of server on s.address, with its data under dir.
var launchers = map[string]func(s *Server, dir string) error{
	VersityGW: launchVersityGW, MinIO: launchMinIO, SeaweedFS: launchSeaweedFS, Ceph: launchCeph,
}

var kmsSecret = base64.StdEncoding.EncodeToString([]byte("a key for tests, not a secret..."))

func launchVersityGW(s *Server, dir string) error {
	binary, err := buildVersityGW()
	if err != nil {
		return err
	}
	return s.spawn([]string{"ROOT_ACCESS_KEY=" + s.AccessKey, "ROOT_SECRET_KEY=" + s.SecretKey}, binary, "--port", s.address,
		"--region", s.Region, "--quiet", "--keep-alive", "posix", "--versioning-dir", dir+"/versions", dir+"/data")
}

func launchMinIO(s *Server, dir string) error {
	return s.spawn([]string{"MINIO_ROOT_USER=" + s.AccessKey, "MINIO_ROOT_PASSWORD=" + s.SecretKey,
		"MINIO_KMS_SECRET_KEY=" + KMSKey + ":" + kmsSecret, "MINIO_BROWSER=off", "MINIO_UPDATE=off", "MINIO_CALLHOME_ENABLE=off",
		"MINIO_CI_CD=1", // allows data on the root disk
	}, "minio", "server", "--address", s.address, "--quiet", "--certs-dir", dir+"/certs", dir+"/data")
}

func launchSeaweedFS(s *Server, dir string) error {
	args := []string{"server", "-dir=" + dir + "/data", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false",
		"-master.volumeSizeLimitMB=256", "-volume.max=100", "-volume.minFreeSpace=0", "-s3", "-s3.port.iceberg=0",
		"-s3.port=" + strings.TrimPrefix(s.address, "127.0.0.1:")}
	for _, flag := range strings.Fields("master.port master.port.grpc volume.port volume.port.grpc filer.port filer.port.grpc s3.port.grpc") {
		port, err := freePort()
		if err != nil {
			return err
		}
		args = append(args, fmt.Sprintf("-%s=%d", flag, port))
	}
	return s.spawn([]string{"AWS_ACCESS_KEY_ID=" + s.AccessKey, "AWS_SECRET_ACCESS_KEY=" + s.SecretKey}, "weed", args...)
}

// cephConfig describes one monitor and one OSD in memory. There is no manager, and so no telemetry.
const cephConfig = `[global]
fsid = %[1]s
mon host = v2:127.0.0.1:%[2]d
public addr = 127.0.0.1
cluster addr = 127.0.0.1
auth cluster required = none
auth service required = none
auth client required = none
ms mon client mode = crc
run dir = %[3]s
crash dir = %[3]s
mon data = %[3]s/mon
osd data = %[3]s/data
rgw data = %[3]s
admin socket =
log file =
mon cluster log file = /dev/null
mon data avail crit = 0
paxos propose interval = 0.05
osd objectstore = memstore
osd pool default size = 1
osd pool default pg num = 1
osd pool default pgp num = 1
osd crush chooseleaf type = 0
rgw frontends = beast endpoint=%[4]s
rgw crypt require ssl = false
rgw crypt s3 kms backend = testing
rgw crypt s3 kms encryption keys = %[5]s=%[6]s
`

// cephGuest is the name, access key and secret of a user who owns no bucket.
const cephGuest = "guest"

func launchCeph(s *Server, dir string) error {
	port, err := freePort()
	if err != nil {
		return err
	}
	if dir, err = os.MkdirTemp(dir, "ceph"); err != nil { // a cluster in memory cannot be restarted
		return err
	}
	var id [4]byte
	rand.Read(id[:])
	fsid, config := fmt.Sprintf("%x-0000-4000-8000-000000000000", id), filepath.Join(dir, "ceph.conf")
	if err := os.WriteFile(config, fmt.Appendf(nil, cephConfig, fsid, port, dir, s.address, KMSKey, kmsSecret), 0o600); err != nil {
		return err
	}
	env := []string{"CEPH_CONF=" + config}
	for _, line := range []string{
		"mkdir data",
		fmt.Sprintf("monmaptool --create --fsid %s --addv a [v2:127.0.0.1:%d] monmap", fsid, port),
		"ceph-mon -i a --mkfs --monmap monmap",
		"ceph-mon -i a -f",
		"ceph --connect-timeout 60 osd create " + fsid,
		"ceph-osd -i 0 --mkfs --osd-uuid " + fsid,
		"ceph-osd -i 0 -f",
		fmt.Sprintf("radosgw-admin user create --uid owner --display-name owner --access-key %s --secret %s", s.AccessKey, s.SecretKey),
		fmt.Sprintf("radosgw-admin user create --uid %[1]s --display-name %[1]s --access-key %[1]s --secret %[1]s", cephGuest),
		"radosgw -f",
	} {
		if args := strings.Fields(line); args[len(args)-1] == "-f" { // a daemon in the foreground
			err = s.spawn(env, args[0], args[1:]...)
		} else {
			cmd := exec.Command("timeout", append([]string{"120"}, args...)...)
			cmd.Dir, cmd.Env, cmd.Stderr = dir, append(os.Environ(), env...), s.log
			err = cmd.Run()
		}
		if err != nil {
			return fmt.Errorf("%s: %w", line, err)
		}
	}
	return nil
}
