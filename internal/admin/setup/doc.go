// Package setup writes the folders of scribe init: those of a new cluster, of a further member, and
// of a restore's rehearsal.
//
// A node's folder has its settings and every file that they name. The settings use node.portable,
// so the folder starts wherever it is. The secrets folder of a new cluster is the only input for
// the later folders, so that they can be made long after the first ones have gone to their machines.
//
// # Invariants
//
//   - No existing file is changed, and a result appears complete or not at all.
//   - The node's own loader has accepted each node's settings before anything is written.
//   - A cluster's CA has its private key only in the secrets folder, and the public folder has no
//     secret.
package setup
