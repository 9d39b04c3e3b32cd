// Command etcd-member runs one embedded etcd member with default settings: every write is synced,
// and quota, snapshot count and timing are unchanged. Only the addresses, data directory and log
// level are set.
package main
