"""The verifier, which follows docs/reference/format/verifier.md and performs no I/O.

A function that checks a proof returns its checkpoint. The caller must still check that a trusted
key has signed that checkpoint.
"""
