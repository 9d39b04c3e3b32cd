// Tenants compares the verified reads of tenants with those of an unlimited access key, and the writes
// of a ledger with tenants with those of one without. The tenants are added over existing data.
package main
