apiVersion: v2
name: kvorum
description: A distributed, durable key-value store
type: application
version: 0.7.0
appVersion: "0.7.0"
kubeVersion: ">=1.27.0-0"
keywords: [key-value, database, raft, consensus]
