apiVersion: v2
name: sextant
description: A storage-replicated database log with SQL, in three availability zones
version: 0.9.0
kubeVersion: ">= 1.31.0-0"
