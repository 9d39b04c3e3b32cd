// Package gateway serves the verified calls of one client.Client as the JSON API in openapi.yaml.
//
// Invariants:
//   - The package verifies nothing itself, and forwards no request. It sends a result only once the client
//     has verified all of it, and with the guarantee that the client has stated.
//   - A caller's access key is only compared. The client keeps its own, because calls share requests.
//   - A call's context descends from its request alone.
//   - A call that can hold much memory first waits for a turn; see limits.go.
//   - The log has seqs, but no keys, values or subjects, which would outlive an erasure.
//
// Each call runs on the goroutine of its connection. The caller of Serve must listen only on loopback.
package gateway
