{{- if .Values.snapshots.enabled }}
{{- $name := printf "%s-backup" (include "quorate.name" .) }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}
  annotations: { helm.sh/resource-policy: keep }
spec: {{- include "quorate.claimSpec" .Values.snapshots.storage | nindent 2 }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}
spec:
  schedule: {{ quote .Values.snapshots.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    {{- with include "quorate.metadata" (pick (.Values.jobs | default dict) "labels" "annotations") }}
    metadata: {{- trim . | nindent 6 }}
    {{- end }}
    spec:
      backoffLimit: 3
      # A job that hangs would otherwise prevent all later ones.
      activeDeadlineSeconds: 3600
      template:
        metadata: {{- include "quorate.jobPodMetadata" . | nindent 10 }}
        spec:
          restartPolicy: OnFailure
          automountServiceAccountToken: false
          {{- include "quorate.pod" . | nindent 10 }}
          containers:
            - name: backup
              {{- include "quorate.image" . | nindent 14 }}
              # An old file goes only if a later snapshot continues its history.
              command: [etcdctl, snapshot, rotate, /backup/{{ $name }}, --retention-days={{ int .Values.snapshots.retentionDays }}]
              env:
                {{- include "quorate.clientEnv" . | nindent 16 }}
              {{- include "quorate.containerSecurity" . | nindent 14 }}
              volumeMounts:
                - { name: backup, mountPath: /backup }
                {{- include "quorate.clientMounts" . | trim | nindent 16 }}
          volumes:
            - name: backup
              persistentVolumeClaim: { claimName: {{ $name }} }
            {{- include "quorate.clientVolumes" . | trim | nindent 12 }}
{{- end }}
