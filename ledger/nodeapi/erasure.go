package nodeapi

import "errors"

// ErrNoErasure indicates that a request needs the keys of subjects, and this node has no key store.
var ErrNoErasure = errors.New("erasure is not configured on this node; set erasure.master_key_file or erasure.master_key_command")
