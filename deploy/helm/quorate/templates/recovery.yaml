{{- /* Only this hook knows of a recovery. So neither a pod that restarts nor a rollback can repeat it. */}}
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
{{- $request := pick . "requestedAt" "from" }}
{{- $options := dict "request" $request }}
{{- if eq (toString .from) "backup" }}
{{- $_ := set $request "moment" (toJson .moment | trimAll "\"") }}
{{- $_ := set $request "timeline" (.timeline | default "") }}
{{- $_ := set $options "backup" (dict "location" ($.Values.backup.to | default "/backup") "isEncrypted" (not (empty .identitySecretName))) }}
{{- $_ := set $options "reader" (include "quorate.backupReader" $ | fromYaml) }}
{{- end }}
{{- include "quorate.job" (dict "root" $ "job" "recover" "name" (printf "%s-recover" $name) "hooks" "pre-upgrade" "weight" -2 "rules" (include "quorate.recoveryRules" $name) "files" (dict "recovery.json" $options)) }}
{{- end }}
{{- end }}
