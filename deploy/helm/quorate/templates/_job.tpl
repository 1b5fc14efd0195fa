{{/*
Returns a job with its program and its permissions. The program is in the folder `job`. It takes:
  root    the root
  job     the argument of the program
  name    the name of all objects
  rules   the permissions
  hooks   the events of Helm; without them, the job is an ordinary object
  weight  the order among the hooks
  files   further files beside the program
*/}}
{{- define "quorate.job" -}}
{{- $root := .root }}
{{- $values := $root.Values }}
{{- $isFirst := hasPrefix "pre-" (.hooks | default "") }}
{{- $isClient := has .job (list "prepare" "update") }}
{{- $users := ternary $values.auth.users list (eq .job "update") }}
{{- $settings := dict "name" (include "quorate.name" $root) "namespace" $root.Release.Namespace "serviceDomain" (include "quorate.serviceDomain" $root) "findsDomain" (not (empty (include "quorate.findsDomain" $root))) "replicas" $values.replicas "hasTls" $values.tls.enabled "hasNetworkPolicy" (not (empty (include "quorate.hasNetworkPolicy" $root))) "stableSeconds" $values.update.stableSeconds "auth" $values.auth }}
{{- $hook := dict }}
{{- $jobHook := dict }}
{{- if .hooks }}
{{- $hook = dict "helm.sh/hook" .hooks "helm.sh/hook-weight" (sub .weight 1 | toString) "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $jobHook = merge (dict "helm.sh/hook-weight" (toString .weight) "helm.sh/hook-output-log-policy" "hook-failed") $hook }}
{{- end }}
{{- if eq .job "recover" }}
{{- $_ := set $jobHook "helm.sh/hook-delete-policy" "before-hook-creation" }}
{{- end }}
{{- /* Argo CD runs the first jobs even before the first install, so they can rely on no object of the release. */}}
{{- $metadata := ternary (dict "name" .name "annotations" $hook) (dict "name" .name) $isFirst }}
---
apiVersion: v1
kind: ServiceAccount
metadata: {{- toYaml $metadata | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- toYaml $metadata | nindent 2 }}
rules: {{- trim .rules | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- toYaml $metadata | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ .name }} }
subjects:
  - { kind: ServiceAccount, name: {{ .name }}, namespace: {{ quote $root.Release.Namespace }} }
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .name }}
  annotations: {{- toYaml $hook | nindent 4 }}
data:
  {{- range $file, $content := merge (dict "settings.json" $settings) (.files | default dict) }}
  {{ $file }}: {{ toJson $content | quote }}
  {{- end }}
  {{- ($root.Files.Glob "job/*.mjs").AsConfig | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .name }}
  {{- $annotations := merge $jobHook (($values.jobs).annotations | default dict) }}
  {{- include "quorate.metadata" (dict "labels" ($values.jobs).labels "annotations" $annotations) | trim | nindent 2 }}
spec:
  activeDeadlineSeconds: {{ int $values.update.timeoutSeconds }}
  {{- if eq .job "recover" }}
  # The log says which writes are lost, so it stays for a week.
  ttlSecondsAfterFinished: 604800
  {{- end }}
  # The program retries by itself. It exits with 1 only if a person must act.
  podFailurePolicy:
    rules:
      - { action: FailJob, onExitCodes: { containerName: {{ .job }}, operator: In, values: [1] } }
  template:
    metadata: {{- include "quorate.jobPodMetadata" $root | nindent 6 }}
    spec:
      restartPolicy: Never
      serviceAccountName: {{ .name }}
      {{- include "quorate.pod" $root | nindent 6 }}
      containers:
        - name: {{ .job }}
          {{- include "quorate.image" $root | nindent 10 }}
          # Inside the folder of the image's package, the program can import quorate/client.
          command: [node, /usr/lib/quorate/job/main.mjs, {{ .job }}]
          resources:
            requests: { cpu: 50m, memory: 128Mi }
            limits: { memory: 256Mi }
          {{- include "quorate.containerSecurity" $root | nindent 10 }}
          volumeMounts:
            - { name: job, mountPath: /usr/lib/quorate/job, readOnly: true }
            {{- if $isClient }}
            {{- include "quorate.clientMounts" $root | trim | nindent 12 }}
            {{- end }}
            {{- range $index, $user := $users }}
            {{- if .password }}
            - { name: user-{{ $index }}, mountPath: /users/{{ $index }}, readOnly: true }
            {{- end }}
            {{- end }}
      volumes:
        - name: job
          configMap: { name: {{ .name }} }
        {{- if $isClient }}
        {{- include "quorate.clientVolumes" (dict "Values" $values "Release" $root.Release "isOptional" $isFirst) | trim | nindent 8 }}
        {{- end }}
        {{- range $index, $user := $users }}
        {{- with .password }}
        - name: user-{{ $index }}
          secret:
            secretName: {{ quote .secretName }}
            items: [{ key: {{ .key | default "password" | quote }}, path: password }]
        {{- end }}
        {{- end }}
{{- end }}
