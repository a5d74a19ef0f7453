{{/* The labels of the pods with a volume. A StatefulSet's selector can never change. */}}
{{- define "jeton.labels" -}}
app.kubernetes.io/name: jeton
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "jeton.downloadLabels" -}}
app.kubernetes.io/name: jeton-download
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* The fields that all pods share. The argument is the pod's labels. */}}
{{- define "jeton.pod" -}}
automountServiceAccountToken: false
# The variables of services would begin with JETON_, too.
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  # The group that can access the volumes. No other user may be in it.
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels: {{- toYaml . | nindent 8 }}
terminationGracePeriodSeconds: 60
{{- end }}

{{- define "jeton.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
args: [serve, --wait]
ports:
  - {name: public, containerPort: 8443}
  - {name: cluster, containerPort: 7443}
  - {name: metrics, containerPort: 9464}
readinessProbe:
  httpGet: {path: /readyz, port: public, scheme: HTTPS}
  periodSeconds: 2
{{- if semverCompare ">=1.30-0" .Capabilities.KubeVersion.Version }}
# The Service sends clients to a pod for a moment after it has begun to stop.
lifecycle: {preStop: {sleep: {seconds: 5}}}
{{- end }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "jeton.profilesVolume" -}}
- name: profiles
  {{- with .Values.profilesVolume }}
  {{- toYaml . | nindent 2 }}
  {{- else }}
  secret: {secretName: {{ .Values.profilesSecret | quote }}, defaultMode: 0440}
  {{- end }}
{{- end }}

{{- define "jeton.secretMounts" }}
{{- if .Values.clusterSecret }}
- {name: cluster, mountPath: /cluster, readOnly: true}
{{- end }}
{{- if .Values.keysSecret }}
- {name: keys, mountPath: /keys, readOnly: true}
{{- end }}
{{- end }}

{{/* The volumes of those mounts. Only a pod that `signs` gets the private keys. */}}
{{- define "jeton.secretVolumes" }}
{{- with .root.Values.clusterSecret }}
- name: cluster
  secret:
    secretName: {{ quote . }}
    defaultMode: 0440
    items: [{key: secret, path: secret}]
{{- end }}
{{- with .root.Values.keysSecret }}
- name: keys
  secret:
    secretName: {{ quote . }}
    defaultMode: 0440
    items:
      {{- range $purpose, $files := (include "jeton.values" $.root | fromYaml).keys }}
      {{- range $files.trusted }}
      - {key: {{ quote . }}, path: "trusted/{{ $purpose }}/{{ trimSuffix ".pem" . }}.pem"}
      {{- end }}
      {{- if and $.signs $files.signing }}
      - {key: {{ quote $files.signing }}, path: signing/{{ $purpose }}-mounted.pem}
      {{- end }}
      {{- end }}
{{- end }}
{{- end }}
