package identity

import (
	"crypto/sha256"
	"encoding/hex"
)

// ClusterTagHeader is the header of /health that has the ClusterTag of the node's cluster.
const ClusterTagHeader = "Scribe-Cluster-Tag"

// ClusterTag returns a value by which a caller without credentials recognizes a cluster whose ID it
// already knows.
func ClusterTag(clusterID string) string {
	sum := sha256.Sum256([]byte("scribe-cluster-tag-v1\n" + clusterID))
	return hex.EncodeToString(sum[:8])
}
