// Package cosig makes and checks C2SP cosignatures (https://c2sp.org/tlog-cosignature), which witnesses and
// auditors add to checkpoints. It performs no I/O and reads no clock.
package cosig
