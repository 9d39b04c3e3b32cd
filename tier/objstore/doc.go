// Package objstore stores sealed segments and the archive in object stores.
//
// [Store] is the object store interface. It has three implementations: S3 (package
// objstore/s3store, the only importer of the AWS SDK), a directory ([Dir]), and an in-memory store
// with fault injection for the simulator ([Mem]). All pass the conformance suite in
// objstore/storetest.
//
// Every store guarantees the following:
//   - Objects are created atomically. [Store.Put] never overwrites, unless [PutOptions.Instead] is
//     set. Concurrent puts of one key, from any process, create one object, and exactly one of them
//     succeeds. Only the archive's mutable pointers and its signed time use [Store.Replace].
//   - An object is never created with contents that do not match the SHA-256 given with them.
//     Readers detect later corruption: a read of one block verifies the block's checksum, and
//     [ReadAll] verifies a whole object.
//   - There are no short reads. A body that ends before the requested length is an error, and
//     nothing is read past that length.
//   - ETags are opaque and must not be treated as hashes.
//   - Listings are paginated and may be stale. They do not prove that an object is present or
//     absent.
//   - [ErrNotFound] is returned only if the store reported that the object does not exist. Denied
//     access, a missing bucket, overload and a truncated response are different errors, and callers
//     must not conflate them.
//
// These components are built on a store, and each serves one ledger:
//
//   - [Ranges] performs range reads of sealed objects for all readers, and [Cold] exposes one
//     object as a segfile.Source. A read returns within its deadline, with one of three results:
//     the data; an [*UnavailableError], which implies nothing about the object; or a
//     *vfs.CorruptError, if the object is missing or differs from its record. The caller verifies
//     the block checksum and, on a mismatch, retries once bypassing all caches ([Cold.ReadFresh]).
//     Ranges runs one goroutine per request in flight and waits for them in Close. [RangeCache]
//     runs none.
//   - [Uploader] uploads a segment and reads it back. It is the only source of a [SealedObject]
//     that may be recorded.
//   - [Sweep] deletes unreferenced objects. Its Keep function must cover every object that is
//     recorded, published or being uploaded.
//
// This package never holds a lock that could block a write or a read of local data.
//
// Callers retry whole operations ([Retry], [Budget]). The S3 store can also repeat a single request
// that the server has throttled or failed. Every request has its own deadline in addition to the
// caller's.
//
// Stores start goroutines only within a call and wait for them before returning. The body of a
// [Reader] holds a connection or file until it is closed. An error does not imply that the request
// had no effect, because the response may have been lost.
package objstore
