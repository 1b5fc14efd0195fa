apiVersion: v2
name: quorate
description: A cluster of Quorate, which is etcd in TypeScript, with TLS, users, backups and monitoring
type: application
version: "0.1.0"
# Earlier versions lack unhealthyPodEvictionPolicy.
kubeVersion: ">=1.27.0-0"
keywords: [etcd, raft, key-value-store]
