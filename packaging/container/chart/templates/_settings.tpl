{{/*
The values with the nested defaults of values.yaml that the 0.5.0 chart did not have, because
`helm upgrade --reuse-values` ignores the defaults of a new chart.
*/}}
{{- define "jeton.values" }}
{{- $values := toYaml .Values | fromYaml }}
downloads:
  replicas: {{ dig "downloads" "replicas" 2 $values }}
  maxReplicas: {{ dig "downloads" "autoscaling" "maxReplicas" 0 $values }}
  utilization: {{ dig "downloads" "autoscaling" "targetCPUUtilizationPercentage" 70 $values }}
  settings: {{ dig "downloads" "settings" dict $values | toJson }}
  resources: {{ dig "downloads" "resources" dict $values | default .Values.resources | toJson }}
keys:
  {{- range list "profile" "admin" }}
  {{ . }}:
    signing: {{ dig "keys" . "signing" (print . ".pem") $values | toJson }}
    trusted: {{ dig "keys" . "trusted" (list (print . ".pub.pem")) $values | toJson }}
  {{- end }}
{{- end }}

{{/* `settings`, with the default paths of the chosen profile source. */}}
{{- define "jeton.settings" }}
{{- $settings := .Values.settings | default dict | deepCopy }}
{{- $source := get $settings "JETON_PROFILES_SOURCE" | toString }}
{{- if has $source (list "issue" "easy-rsa") }}
  {{- /* Helm keeps the default root when the source changes, and jeton would reject it. */}}
  {{- $_ := unset $settings "JETON_PROFILES_ROOT" }}
  {{- $_ := merge $settings (dict "JETON_PROFILES_TEMPLATE" "/profiles/client-template.txt") }}
{{- end }}
{{- if eq $source "easy-rsa" }}
  {{- $_ := merge $settings (dict "JETON_PROFILES_PKI" "/profiles/pki") }}
{{- else if and (eq $source "issue") (not $settings.JETON_PROFILES_CA_CERT) }}
  {{- $_ := merge $settings (dict "JETON_PROFILES_CA_CERT" "/profiles/ca.crt" "JETON_PROFILES_CA_KEY" "/profiles/ca.key") }}
{{- end }}
{{- toYaml $settings }}
{{- end }}

{{/* Not empty if each node reads the users' keys from /profiles. */}}
{{- define "jeton.hasStoredProfiles" }}
{{- if ne (toString (.Values.settings).JETON_PROFILES_SOURCE) "issue" }}true{{ end }}
{{- end }}

{{- define "jeton.commonSettings" }}
JETON_PUBLIC_LISTEN: 0.0.0.0:8443
JETON_CLUSTER_LISTEN: 0.0.0.0:7443
{{- if .Values.metricsFrom }}
JETON_METRICS_LISTEN: 0.0.0.0:9464
{{- end }}
{{- if .Values.clusterSecret }}
JETON_CLUSTER_PEERS: {{ .Release.Name }}-nodes.{{ .Release.Namespace }}.svc:7443
JETON_CLUSTER_SECRET_FILE: /cluster/secret
{{- end }}
{{- if .Values.keysSecret }}
JETON_KEYS_TRUSTED: /keys/trusted
{{- end }}
{{- end }}

{{- define "jeton.voterSettings" }}
{{- $keys := (include "jeton.values" . | fromYaml).keys }}
{{- include "jeton.commonSettings" . }}
JETON_PUBLIC_URL: {{ .Values.publicUrl | quote }}
JETON_PUBLIC_TLS_CERT: /tls/tls.crt
JETON_PUBLIC_TLS_KEY: /tls/tls.key
JETON_CLUSTER_ADDRESS: $(POD_NAME).{{ .Release.Name }}-nodes.{{ .Release.Namespace }}.svc:7443
{{- if and .Values.clusterSecret (ne (int .Values.voters) 1) }}
  {{- if not (has (int .Values.voters) (list 3 5)) }}
    {{- fail "with clusterSecret, voters must be 1, 3 or 5. For more pods, raise downloads.replicas" }}
  {{- end }}
JETON_CLUSTER_VOTERS: {{ .Values.voters }}
{{- end }}
{{- if and .Values.keysSecret (or $keys.profile.signing $keys.admin.signing) }}
JETON_KEYS_SIGNING: /keys/signing
{{- end }}
{{- if .Values.adminFrom }}
JETON_ADMIN_LISTEN: 0.0.0.0:8444
JETON_ADMIN_HOSTS: {{ required "adminFrom needs a DNS name. Set adminHost" .Values.adminHost | quote }}
JETON_ADMIN_LINK_URL: https://localhost:8444
{{- else if .Values.adminHost }}
  {{- fail "no network may reach adminHost. Set adminFrom" }}
{{- end }}
{{- if .Values.adminMinting }}
  {{- if not (and .Values.keysSecret $keys.profile.signing) }}
    {{- fail "adminMinting needs a private key. Set keysSecret and keys.profile.signing" }}
  {{- end }}
JETON_ADMIN_SIGNING_KEY: /keys/signing/profile-mounted.pem
{{- end }}
{{- end }}

{{/* A download node gets only the settings that it cannot take from the voters. */}}
{{- define "jeton.downloadSettings" }}
{{- include "jeton.commonSettings" . }}
JETON_CLUSTER_EPHEMERAL: true
JETON_CLUSTER_ADDRESS: $(POD_IP):7443
{{- range $variable, $value := include "jeton.settings" . | fromYaml }}
  {{- $isMounted := and (include "jeton.hasStoredProfiles" $) (hasPrefix "JETON_PROFILES_" $variable) }}
  {{- if or $isMounted (has $variable (list "JETON_LOG_FORMAT" "JETON_LOG_LEVEL")) }}
{{ $variable }}: {{ toJson $value }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The entries of `env` for a list of two maps: the chart's settings, and yours, which win. */}}
{{- define "jeton.variables" }}
{{- range $variable, $value := mergeOverwrite (first .) (last .) }}
{{- if kindIs "float64" $value }}
  {{- /* `quote` would write a million as 1e+06. */}}
  {{- $value = toJson $value }}
{{- else if kindIs "slice" $value }}
  {{- $value = join "," $value }}
{{- end }}
{{- if not (kindIs "invalid" $value) }}
- {name: {{ $variable }}, value: {{ quote $value }}}
{{- end }}
{{- end }}
{{- end }}

{{- define "jeton.voterVariables" }}
{{- $own := include "jeton.settings" . | fromYaml }}
{{- include "jeton.variables" (list (include "jeton.voterSettings" . | fromYaml) $own) }}
{{- end }}

{{- define "jeton.downloadVariables" }}
{{- $own := (include "jeton.values" . | fromYaml).downloads.settings }}
{{- include "jeton.variables" (list (include "jeton.downloadSettings" . | fromYaml) $own) }}
{{- end }}
