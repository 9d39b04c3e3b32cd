// Package java tests the Java clients that openapi-generator makes from the OpenAPI documents of the
// gateway and the node, and runs examples/payments-java while processes are killed, and on a host
// with supervisord and logrotate.
//
// `make test-java` runs it, with the build tag java. It needs JDK 25 and Maven 3.10, which downloads
// the generator and the clients' libraries. Every client is generated in a temporary directory.
package java
