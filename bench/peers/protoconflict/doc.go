// Package protoconflict lets one program import the clients of both etcd and immudb. They use two
// major versions of grpc-gateway, which register the same protobuf extension number, and protobuf
// panics on that by default. The extension only annotates API documentation.
//
// Go initializes packages whose imports are ready in the order of their paths. This package must
// import only os, so that it precedes google.golang.org/protobuf's registry, which imports os too.
package protoconflict
