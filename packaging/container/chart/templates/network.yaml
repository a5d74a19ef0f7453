{{- $name := .Release.Name }}
{{- $labels := dict "app.kubernetes.io/name" "jeton" "app.kubernetes.io/instance" $name }}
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
  selector: {{- toYaml $labels | nindent 4 }}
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
        - podSelector:
            matchLabels: {{- toYaml $labels | nindent 14 }}
    {{- with .Values.metricsFrom }}
    - ports: [{port: metrics}]
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
