apiVersion: v2
name: scribe
description: Scribe Ledger, a distributed, append-only, verifiable key-value store
type: application
version: 0.11.0
appVersion: "0.11.0" # does not select the image; see image in values.yaml
kubeVersion: ">=1.27.0-0"
home: https://github.com/scribe-ledger/scribe
