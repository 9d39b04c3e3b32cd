// Package metricset manages the Prometheus metrics of a component that can be closed and reopened
// within one process, such as a log, a ledger or a rebuilt node. The metrics are registered and
// unregistered together, so the next instance can register the same names.
//
// A Set must be used by one goroutine until it is registered. The metrics in it are safe for
// concurrent use.
package metricset
