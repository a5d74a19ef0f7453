{{- $name := print .Release.Name "-download" }}
{{- $labels := include "jeton.downloadLabels" . | fromYaml }}
{{- $downloads := (include "jeton.values" . | fromYaml).downloads }}
{{- if .Values.clusterSecret }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  {{- if not $downloads.maxReplicas }}
  replicas: {{ $downloads.replicas }}
  {{- end }}
  strategy:
    rollingUpdate: {maxUnavailable: 0}
  selector:
    matchLabels: {{- toYaml $labels | nindent 6 }}
  template:
    metadata:
      labels: {{- toYaml $labels | nindent 8 }}
    spec:
      {{- include "jeton.pod" $labels | nindent 6 }}
      containers:
        - name: jeton
          {{- include "jeton.container" . | nindent 10 }}
          env:
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            {{- include "jeton.downloadVariables" . | trim | nindent 12 }}
          resources: {{- toYaml $downloads.resources | nindent 12 }}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            {{- if include "jeton.hasStoredProfiles" . }}
            - {name: profiles, mountPath: /profiles, readOnly: true}
            {{- end }}
            {{- include "jeton.secretMounts" . | trim | nindent 12 }}
      volumes:
        # In memory, the keys from the cluster never reach a disk. jeton also needs the sticky
        # bit, which an emptyDir on disk does not have.
        - name: tmp
          emptyDir: {medium: Memory}
        {{- if include "jeton.hasStoredProfiles" . }}
        {{- include "jeton.profilesVolume" . | nindent 8 }}
        {{- end }}
        {{- include "jeton.secretVolumes" (dict "root" . "signs" false) | trim | nindent 8 }}
{{- with $downloads.maxReplicas }}
{{- if or (lt (int $downloads.replicas) 1) (gt (int $downloads.replicas) (int .)) }}
{{- fail "downloads.replicas must be between 1 and downloads.autoscaling.maxReplicas" }}
{{- end }}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: {{ $name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: {{ $name }}}
  minReplicas: {{ $downloads.replicas }}
  maxReplicas: {{ . }}
  metrics:
    - type: Resource
      resource:
        name: cpu
        target: {type: Utilization, averageUtilization: {{ $downloads.utilization }}}
{{- end }}
{{- else if $downloads.maxReplicas }}
{{- fail "download nodes join with a shared secret. Set clusterSecret" }}
{{- end }}
