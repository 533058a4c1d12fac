apiVersion: v2
name: parent
description: A stand-in for an application's chart that includes Bitnami's etcd chart
version: 1.0.0
