{{- if .Values.backup.enabled }}
{{- $name := printf "%s-continuous-backup" (include "quorate.name" .) }}
{{- $backup := .Values.backup }}
{{- if not $backup.to }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}
  annotations: { helm.sh/resource-policy: keep }
spec: {{- include "quorate.claimSpec" $backup.storage | nindent 2 }}
{{- end }}
---
# The name has no "etcd", because etcd's alert rules would take the job for a member.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: { app: {{ $name }} }
spec:
  # The metrics matter most while the job is not healthy.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: {{ $name }} }
  ports:
    - { name: metrics, port: 9379 }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
spec:
  replicas: 1
  # Only one node can mount the volume.
  strategy: { type: Recreate }
  selector:
    matchLabels: { app: {{ $name }} }
  template:
    {{- $labels := merge (dict "app" $name) ($backup.podLabels | default dict) }}
    metadata: {{- include "quorate.metadata" (dict "labels" $labels "annotations" $backup.podAnnotations) | trim | nindent 6 }}
    spec:
      # The job may need 25 seconds after SIGTERM to save its last changes.
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      {{- with $backup.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- include "quorate.pod" (dict "Values" .Values "security" (dict "fsGroupChangePolicy" "OnRootMismatch")) | nindent 6 }}
      containers:
        - name: backup
          {{- include "quorate.image" . | nindent 10 }}
          args:
            - backup
            - run
            # For S3, use --to=s3://BUCKET/PREFIX, and give the variables AWS_… from a secret.
            - {{ include "quorate.literal" (print "--to=" ($backup.to | default "/backup")) }}
            - "--listen-metrics=:9379"
            {{- with $backup.retention }}
            - {{ include "quorate.literal" (print "--retention=" .) }}
            {{- end }}
            {{- range $backup.recipients }}
            - --recipient={{ . }}
            {{- end }}
          ports:
            - { name: metrics, containerPort: 9379 }
          env:
            {{- include "quorate.clientEnv" . | nindent 12 }}
            {{- with $backup.env }}
            {{- include "quorate.env" . | trim | nindent 12 }}
            {{- end }}
          {{- with $backup.envSecretName }}
          envFrom:
            - secretRef: { name: {{ quote . }} }
          {{- end }}
          # /health also fails for problems that a restart does not cure, such as a CORRUPT alarm, so it must not be a liveness probe.
          readinessProbe:
            httpGet: { path: /health, port: metrics }
          resources: {{- toYaml $backup.resources | nindent 12 }}
          {{- include "quorate.containerSecurity" . | nindent 10 }}
          volumeMounts:
            {{- if not $backup.to }}
            - { name: backup, mountPath: /backup }
            {{- end }}
            {{- include "quorate.clientMounts" . | trim | nindent 12 }}
      volumes:
        {{- if not $backup.to }}
        - name: backup
          persistentVolumeClaim: { claimName: {{ $name }} }
        {{- end }}
        {{- include "quorate.clientVolumes" . | trim | nindent 8 }}
{{- end }}
