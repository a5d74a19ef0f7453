apiVersion: v2
name: jeton
description: Hand out OpenVPN profiles by counted, signed links
type: application
version: 0.9.2
appVersion: 0.9.2
kubeVersion: ">=1.25.0-0"
