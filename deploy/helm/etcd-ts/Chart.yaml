apiVersion: v2
name: etcd-ts
description: An etcd-ts cluster that bootstraps, scales and replaces members without losing quorum
type: application
version: 1.6.0
appVersion: 1.6.0
kubeVersion: ">=1.27.0-0"
