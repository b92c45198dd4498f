apiVersion: v2
name: lockstep
description: A STOMP message broker whose master and slaves hold the same messages through a Raft log
type: application
version: 0.1.0
kubeVersion: '>=1.23.0-0'
keywords: [stomp, message-broker]
