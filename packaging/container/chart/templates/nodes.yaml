{{- $name := .Release.Name }}
{{- $labels := dict "app.kubernetes.io/name" "jeton" "app.kubernetes.io/instance" $name }}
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
            matchLabels: {{- toYaml $labels | nindent 14 }}
      terminationGracePeriodSeconds: 60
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
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          args: [serve, --wait]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: JETON_PUBLIC_URL, value: {{ .Values.publicUrl | quote }}}
            - {name: JETON_PUBLIC_LISTEN, value: "0.0.0.0:8443"}
            - {name: JETON_PUBLIC_TLS_CERT, value: /tls/tls.crt}
            - {name: JETON_PUBLIC_TLS_KEY, value: /tls/tls.key}
            - {name: JETON_CLUSTER_LISTEN, value: "0.0.0.0:7443"}
            - name: JETON_CLUSTER_ADDRESS
              value: "$(POD_NAME).{{ $name }}-nodes.{{ .Release.Namespace }}.svc:7443"
            {{- if .Values.metricsFrom }}
            - {name: JETON_METRICS_LISTEN, value: "0.0.0.0:9464"}
            {{- end }}
            {{- range $variable, $value := .Values.settings }}
            - {name: {{ $variable }}, value: {{ $value | quote }}}
            {{- end }}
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
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: state, mountPath: /var/lib/jeton}
            - {name: tls, mountPath: /tls, readOnly: true}
            - {name: profiles, mountPath: /profiles, readOnly: true}
      volumes:
        - name: tls
          secret: {secretName: {{ .Values.tlsSecret }}, defaultMode: 0440}
        - name: profiles
          secret: {secretName: {{ .Values.profilesSecret }}, defaultMode: 0440}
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
