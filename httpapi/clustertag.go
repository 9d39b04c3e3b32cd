package httpapi

import (
	"crypto/sha256"
	"encoding/hex"
)

// clusterTagHeader is the header of /health that has the clusterTag of the node's cluster.
const clusterTagHeader = "Scribe-Cluster-Tag"

// clusterTag returns a value by which a caller without credentials recognizes a cluster whose ID it
// already knows.
func clusterTag(clusterID string) string {
	sum := sha256.Sum256([]byte("scribe-cluster-tag-v1\n" + clusterID))
	return hex.EncodeToString(sum[:8])
}
