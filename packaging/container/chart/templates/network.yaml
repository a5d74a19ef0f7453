{{- $name := .Release.Name }}
{{- $labels := include "jeton.labels" . | fromYaml }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  type: {{ .Values.service.type }}
  {{- if ne .Values.service.type "ClusterIP" }}
  # Keeps the addresses of clients, by which jeton limits how often each may ask.
  externalTrafficPolicy: Local
  {{- end }}
  {{- if .Values.clusterSecret }}
  # Voters and download nodes. Older pods have this label too, so they serve during an upgrade.
  selector: {{- pick $labels "app.kubernetes.io/instance" | toYaml | nindent 4 }}
  {{- else }}
  selector: {{- toYaml $labels | nindent 4 }}
  {{- end }}
  ports:
    - {name: public, port: {{ .Values.service.port }}, targetPort: public}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  clusterIP: None
  # Nodes must find each other before they are ready.
  publishNotReadyAddresses: true
  selector: {{- toYaml $labels | nindent 4 }}
  ports:
    - {name: cluster, port: 7443}
{{- $workloads := dict $name $labels }}
{{- if .Values.clusterSecret }}
{{- $_ := set $workloads (print $name "-download") (include "jeton.downloadLabels" . | fromYaml) }}
{{- end }}
{{- range $name, $labels := $workloads }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- toYaml $labels | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: public}]
    - ports: [{port: cluster}]
      from:
        {{- range $workloads }}
        - podSelector:
            matchLabels: {{- toYaml . | nindent 14 }}
        {{- end }}
    {{- with $.Values.metricsFrom }}
    - ports: [{port: metrics}]
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
{{- end }}
{{- with .Values.adminFrom }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-admin
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  type: {{ $.Values.service.type }}
  {{- if ne $.Values.service.type "ClusterIP" }}
  # Keeps the addresses of clients, which the NetworkPolicy checks.
  externalTrafficPolicy: Local
  {{- end }}
  {{- if eq $.Values.service.type "LoadBalancer" }}
  loadBalancerSourceRanges: {{- toYaml . | nindent 4 }}
  {{- end }}
  # Only the pod that a VPN server reports to knows who is connected.
  sessionAffinity: ClientIP
  selector: {{- toYaml $labels | nindent 4 }}
  ports:
    - {name: admin, port: 8444}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-admin
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- toYaml $labels | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 8444}]
      from:
        {{- range . }}
        - ipBlock: {cidr: {{ quote . }}}
        {{- end }}
{{- end }}
