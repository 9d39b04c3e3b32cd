"""The verifier, which follows "Write a verifier" in docs/guides/proofs.md and performs no I/O.

A function that checks a proof returns its checkpoint. The caller must still check that a trusted
key has signed that checkpoint.
"""
