package identity

// Replaced returns the clusters that cluster has succeeded through an unbroken chain of failovers.
// Both lists are newest first, and failovers may contain nil. A restore or a recovery ends the chain,
// and a reversal is no part of it.
func Replaced(cluster string, failovers []*Failover) (former []string) {
	for _, f := range failovers {
		if f != nil && f.Cluster == cluster && !f.IsReversal() {
			cluster, former = f.Former, append(former, f.Former)
		}
	}
	return former
}
