// Package large runs the jobs of docs/guides on one ledger of real size, and compares each result
// with that of a generator. `make large` runs it, with the build tag large.
//
// The ledger is set up as in docs/getting-started/production.md: three nodes, TLS, access keys,
// tenants, and an archive and a key store in S3. No size threshold is lowered, and most segments are
// evicted. The flag -entries is the number of generated writes, to which the ledger adds its index
// rows. With -older DIR, the suite tests the scribe and scribe-node in that directory. It logs the
// duration of each job, but enforces none.
//
// The generator (generator_test.go) makes the same writes in every run. The model (model_test.go)
// records each acknowledged write with its seq and time, but computes its value on demand. A job
// derives its expectation from the model, and never from another read of the ledger.
//
// TestGrowth (growth_test.go) builds two further ledgers, one with ten times the writes of the other,
// and compares what the same jobs cost on both. TestExpiry (expiry_test.go) builds an audit log of
// -people people, and expires one month of it.
//
// # Add a job
//
//  1. If the feature needs new data, add a kind of write to the generator, and to its round.
//  2. Write a func(*ledger) in the file of its topic. Use the scribe command where the guide does.
//     Read through ledger.readers, so that the job runs as a tenant and with an unlimited access
//     key, and the audits check the tenant's answers. Compare with wantEntries or wantRows.
//  3. If the job writes, pass its writes to model.record. The exports compare the whole ledger with
//     the model, and fail otherwise.
//  4. Add the function to the list in large_test.go, before the last audit. The jobs share the ledger
//     and run in order, and the first failure ends the run.
//
// Develop with -entries 20000, which takes the least time.
package large
