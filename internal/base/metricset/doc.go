// Package metricset is for the Prometheus metrics of something that can end and be there again within one process: a log, a
// ledger, a node after a rebuild. Its metrics are made together, registered together, and leave the registry with it, so that
// the next one can register the same names.
//
// A Set belongs to one goroutine until it is registered. The metrics in it are as safe as Prometheus makes them.
package metricset
