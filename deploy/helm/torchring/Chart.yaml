apiVersion: v2
name: torchring
description: Prometheus and Alertmanager as one replicated cluster
type: application
version: 0.11.0
appVersion: 0.11.0
kubeVersion: ">=1.25.0-0"
