apiVersion: v2
name: cordwood
description: A replicated commit log for Kafka and gRPC clients
type: application
version: 0.5.0
appVersion: 0.5.0
# Pods have their index as a label from this version on.
kubeVersion: ">=1.28.0-0"
