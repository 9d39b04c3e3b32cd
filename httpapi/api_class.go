package httpapi

// routeClass groups routes in metrics and logs. There are few classes, to keep label cardinality
// low.
type routeClass uint8

const (
	classKVGet routeClass = iota
	classKVPut
	classKVDelete
	classGetMany
	classHistory
	classRange
	classQuery
	classEntries
	classBatch
	classWatch
	classStream
	classVerify
	classConsistency
	classLatestProof
	classRangeProof
	classStateProof
	classEvidence
	classCheckpoint
	classTile
	classManifest
	classAdmin
	classCluster
	classHealth
	classMetrics
	classHome
	classOther
	numClasses
)

func (c routeClass) String() string {
	switch c {
	case classKVGet:
		return "kv_get"
	case classKVPut:
		return "kv_put"
	case classKVDelete:
		return "kv_delete"
	case classGetMany:
		return "get_many"
	case classHistory:
		return "history"
	case classRange:
		return "range"
	case classQuery:
		return "index_query"
	case classEntries:
		return "entries"
	case classBatch:
		return "batch"
	case classWatch:
		return "watch"
	case classStream:
		return "stream"
	case classVerify:
		return "verify"
	case classConsistency:
		return "consistency"
	case classLatestProof:
		return "latest_proof"
	case classRangeProof:
		return "range_proof"
	case classStateProof:
		return "state_proof"
	case classEvidence:
		return "evidence"
	case classCheckpoint:
		return "checkpoint"
	case classTile:
		return "tile"
	case classManifest:
		return "manifest"
	case classAdmin:
		return "admin"
	case classCluster:
		return "cluster"
	case classHealth:
		return "health"
	case classMetrics:
		return "metrics"
	case classHome:
		return "index"
	}
	return "other"
}
