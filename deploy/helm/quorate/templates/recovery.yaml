{{- /* Only this hook acts on a request. So neither a pod that restarts nor a rollback can repeat a recovery. */}}
{{- define "quorate.recoveryRequest" -}}
{{- $request := dict }}
{{- with .Values.recovery }}
{{- if .requestedAt }}
{{- $request = pick . "requestedAt" "from" }}
{{- if eq (toString .from) "backup" }}
{{- $_ := set $request "moment" (toJson .moment | trimAll "\"") }}
{{- $_ := set $request "timeline" (.timeline | default "") }}
{{- end }}
{{- range $key, $value := pick . "timeline" "usersFrom" "withoutBackup" }}
{{- if $value }}
{{- $_ := set $request $key $value }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- toJson $request }}
{{- end }}

{{- define "quorate.recoveryRules" -}}
- { apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ . }}], verbs: [get, patch] }
- { apiGroups: [""], resources: [pods], verbs: [get, list, create, delete] }
- { apiGroups: [""], resources: [pods/log], verbs: [get] }
- { apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get, create] }
- { apiGroups: [""], resources: [configmaps], verbs: [create] }
- { apiGroups: [""], resources: [configmaps], resourceNames: [{{ . }}-recoveries], verbs: [get, patch] }
{{- end }}

{{- /* The pod that reads the backup. The job adds the image and the command. */}}
{{- define "quorate.backupReader" -}}
{{- $backup := .Values.backup }}
metadata: {{- toYaml (dict "labels" $backup.podLabels "annotations" $backup.podAnnotations) | nindent 2 }}
spec:
  automountServiceAccountToken: false
  serviceAccountName: {{ $backup.serviceAccountName | default "" | quote }}
  {{- include "quorate.pod" (dict "Values" .Values "security" (dict "fsGroupChangePolicy" "OnRootMismatch")) | nindent 2 }}
  containers:
    - name: quorate
      env: {{- include "quorate.env" $backup.env | trim | nindent 8 }}
      {{- with $backup.envSecretName }}
      envFrom:
        - secretRef: { name: {{ quote . }} }
      {{- end }}
      resources: {{- toYaml $backup.resources | nindent 8 }}
      {{- include "quorate.containerSecurity" . | nindent 6 }}
      volumeMounts:
        {{- $secret := ternary "tls" "join" .Values.tls.enabled }}
        - { name: {{ $secret }}, mountPath: /{{ $secret }}, readOnly: true }
        {{- if not $backup.to }}
        - { name: backup, mountPath: /backup }
        {{- end }}
        {{- if .Values.recovery.identitySecretName }}
        - { name: identity, mountPath: /identity, readOnly: true }
        {{- end }}
  volumes:
    {{- if .Values.tls.enabled }}
    - name: tls
      secret: { secretName: {{ include "quorate.tlsSecret" (list . "client") | toYaml }} }
    {{- else }}
    {{- include "quorate.joinVolume" . | nindent 4 }}
    {{- end }}
    {{- if not $backup.to }}
    - name: backup
      persistentVolumeClaim: { claimName: {{ include "quorate.name" . }}-continuous-backup }
    {{- end }}
    {{- with .Values.recovery.identitySecretName }}
    - name: identity
      secret: { secretName: {{ quote . }} }
    {{- end }}
{{- end }}

{{- with .Values.recovery }}
{{- if .requestedAt }}
{{- $name := include "quorate.name" $ }}
{{- /* Helm writes this record itself, so it also has a request whose job never starts. */}}
{{- $record := printf "%s-recovery-attempts" $name }}
{{- $attempted := lookup "v1" "ConfigMap" $.Release.Namespace $record | dig "data" "requests" "[]" | fromJsonArray }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $record }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-weight: "-4"
    helm.sh/hook-delete-policy: before-hook-creation
data:
  requests: {{ append $attempted .requestedAt | uniq | toJson | quote }}
{{- $options := dict "request" (include "quorate.recoveryRequest" $ | fromJson) "attempted" $attempted }}
{{- if or (eq (toString .from) "backup") (and $.Values.backup.enabled (not .withoutBackup)) }}
{{- $_ := set $options "backup" (dict "location" ($.Values.backup.to | default "/backup") "isEncrypted" (not (empty .identitySecretName))) }}
{{- $_ := set $options "reader" (include "quorate.backupReader" $ | fromYaml) }}
{{- end }}
{{- include "quorate.job" (dict "root" $ "job" "recover" "name" (printf "%s-recover" $name) "hooks" "pre-upgrade" "weight" -2 "rules" (include "quorate.recoveryRules" $name) "files" (dict "recovery.json" $options)) }}
{{- end }}
{{- end }}
