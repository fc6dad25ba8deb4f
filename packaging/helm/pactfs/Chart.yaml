apiVersion: v2
name: pactfs
description: ReadWriteMany volumes on PactFS, a replicated file system. It has the CSI driver, and optionally a cell.
type: application
version: 0.7.0
appVersion: 0.7.0
