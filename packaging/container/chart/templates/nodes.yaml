{{- $name := .Release.Name }}
{{- $labels := include "jeton.labels" . | fromYaml }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ add .Values.voters .Values.learners }}
  # A node is not ready before it is a member, and the first one waits for no other.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- toYaml $labels | nindent 6 }}
  template:
    metadata:
      labels: {{- toYaml $labels | nindent 8 }}
    spec:
      {{- include "jeton.pod" $labels | nindent 6 }}
      {{- with .Values.storage.permissionsImage }}
      initContainers:
        - name: permissions
          image: {{ . | quote }}
          command: [sh, -c, "chown 65532:65532 /var/lib/jeton && chmod 2770 /var/lib/jeton"]
          securityContext:
            runAsNonRoot: false
            runAsUser: 0
            capabilities: {drop: [ALL], add: [CHOWN, FOWNER]}
          volumeMounts:
            - {name: state, mountPath: /var/lib/jeton}
      {{- end }}
      containers:
        - name: jeton
          {{- include "jeton.container" . | nindent 10 }}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            {{- include "jeton.voterVariables" . | trim | nindent 12 }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: state, mountPath: /var/lib/jeton}
            - {name: tls, mountPath: /tls, readOnly: true}
            - {name: profiles, mountPath: /profiles, readOnly: true}
            {{- include "jeton.secretMounts" . | trim | nindent 12 }}
      volumes:
        - name: tls
          secret: {secretName: {{ .Values.tlsSecret | quote }}, defaultMode: 0440}
        {{- include "jeton.profilesVolume" . | nindent 8 }}
        {{- include "jeton.secretVolumes" (dict "root" . "signs" true) | trim | nindent 8 }}
  volumeClaimTemplates:
    - metadata:
        name: state
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.storage.size }}}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- toYaml $labels | nindent 6 }}
