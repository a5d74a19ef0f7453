apiVersion: v2
name: jeton
description: Hand out OpenVPN profiles by counted, signed links
type: application
version: 0.13.0
appVersion: 0.13.0
kubeVersion: ">=1.25.0-0"
