apiVersion: v2
name: etcd-ts
description: An etcd-ts cluster that bootstraps, scales and replaces members without losing quorum
type: application
version: 2.0.0
appVersion: 2.0.0
kubeVersion: ">=1.27.0-0"
