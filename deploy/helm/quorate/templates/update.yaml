{{- /* The jobs that Helm runs before and after a change. Their program is in the folder `job`. */}}
{{- $name := include "quorate.name" . }}
{{- $replicas := int .Values.replicas }}
{{- $pods := list }}
{{- range until $replicas }}
{{- $pods = append $pods (printf "%s-%d" $name .) }}
{{- end }}
{{- $surplusClaims := list }}
{{- range untilStep $replicas 9 1 }}
{{- $surplusClaims = append $surplusClaims (printf "data-%s-%d" $name .) }}
{{- end }}
{{- $settings := dict "name" $name "replicas" .Values.replicas "hasTls" .Values.tls.enabled "stableSeconds" .Values.update.stableSeconds "auth" .Values.auth }}
{{- range $job, $hooks := dict "prepare" "pre-upgrade,pre-rollback" "update" "post-install,post-upgrade,post-rollback" }}
{{- $isFirst := eq $job "prepare" }}
{{- $users := ternary list $.Values.auth.users $isFirst }}
{{- $hook := dict "helm.sh/hook" $hooks "helm.sh/hook-weight" "-1" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $metadata := dict "name" (printf "%s-%s" $name $job) }}
{{- /* Argo CD runs the first job even before the first install, so that job can rely on no object of the release. */}}
{{- if $isFirst }}
{{- $_ := set $metadata "annotations" $hook }}
{{- end }}
---
apiVersion: v1
kind: ServiceAccount
metadata: {{- toYaml $metadata | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- toYaml $metadata | nindent 2 }}
rules:
  - { apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ $name }}], verbs: [get] }
  - { apiGroups: [""], resources: [pods], resourceNames: {{ toJson $pods }}, verbs: [get] }
  {{- if not $isFirst }}
  - { apiGroups: [""], resources: [pods/eviction], resourceNames: {{ toJson $pods }}, verbs: [create] }
  {{- end }}
  {{- with $surplusClaims }}
  - { apiGroups: [""], resources: [persistentvolumeclaims], resourceNames: {{ toJson . }}, verbs: [delete] }
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- toYaml $metadata | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $metadata.name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $metadata.name }}, namespace: {{ quote $.Release.Namespace }} }
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $metadata.name }}
  annotations: {{- toYaml $hook | nindent 4 }}
data:
  settings.json: {{ toJson $settings | quote }}
  {{- ($.Files.Glob "job/*.mjs").AsConfig | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $metadata.name }}
  annotations:
    helm.sh/hook: {{ $hooks }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  activeDeadlineSeconds: {{ int $.Values.update.timeoutSeconds }}
  # The program retries by itself. It exits with 1 only if a person must act.
  podFailurePolicy:
    rules:
      - { action: FailJob, onExitCodes: { operator: In, values: [1] } }
  template:
    spec:
      restartPolicy: Never
      serviceAccountName: {{ $metadata.name }}
      {{- include "quorate.pod" $ | nindent 6 }}
      containers:
        - name: {{ $job }}
          {{- include "quorate.image" $ | nindent 10 }}
          # Inside the folder of the image's package, the program can import quorate/client.
          command: [node, /usr/lib/quorate/job/main.mjs, {{ $job }}]
          resources:
            requests: { cpu: 50m, memory: 128Mi }
            limits: { memory: 256Mi }
          {{- include "quorate.containerSecurity" $ | nindent 10 }}
          volumeMounts:
            - { name: job, mountPath: /usr/lib/quorate/job, readOnly: true }
            {{- include "quorate.clientMounts" $ | trim | nindent 12 }}
            {{- range $index, $user := $users }}
            {{- if .password }}
            - { name: user-{{ $index }}, mountPath: /users/{{ $index }}, readOnly: true }
            {{- end }}
            {{- end }}
      volumes:
        - name: job
          configMap: { name: {{ $metadata.name }} }
        {{- include "quorate.clientVolumes" (dict "Values" $.Values "Release" $.Release "isOptional" $isFirst) | trim | nindent 8 }}
        {{- range $index, $user := $users }}
        {{- with .password }}
        - name: user-{{ $index }}
          secret:
            secretName: {{ quote .secretName }}
            items: [{ key: {{ .key | default "password" | quote }}, path: password }]
        {{- end }}
        {{- end }}
{{- end }}
