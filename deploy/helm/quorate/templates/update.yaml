{{- /* The jobs that Helm runs before and after a change. Their program is in the folder `job`. */}}
{{- $name := include "quorate.name" . }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}-update
---
# The first job of an upgrade still has the role of the previous release, so the role names all possible members.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-update
rules:
  - { apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ $name }}], verbs: [get] }
  - apiGroups: [""]
    resources: [pods]
    resourceNames: [{{ range until 9 }}{{ $name }}-{{ . }}, {{ end }}]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods/eviction]
    resourceNames: [{{ range until 9 }}{{ $name }}-{{ . }}, {{ end }}]
    verbs: [create]
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    resourceNames: [{{ range untilStep 1 9 1 }}data-{{ $name }}-{{ . }}, {{ end }}]
    verbs: [delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-update
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-update }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}-update, namespace: {{ quote .Release.Namespace }} }
{{- $settings := dict "name" $name "replicas" .Values.replicas "hasTls" .Values.tls.enabled "stableSeconds" .Values.update.stableSeconds "auth" .Values.auth }}
{{- range $job, $hooks := dict "prepare" "pre-upgrade,pre-rollback" "update" "post-install,post-upgrade,post-rollback" }}
{{- $users := ternary $.Values.auth.users list (eq $job "update") }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-{{ $job }}
  annotations:
    helm.sh/hook: {{ $hooks }}
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
data:
  settings.json: {{ toJson $settings | quote }}
  {{- ($.Files.Glob "job/*.mjs").AsConfig | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-{{ $job }}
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
      serviceAccountName: {{ $name }}-update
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
          configMap: { name: {{ $name }}-{{ $job }} }
        {{- /* cert-manager issues a new certificate only after the first job. */}}
        {{- include "quorate.clientVolumes" (dict "Values" $.Values "Release" $.Release "isOptional" (and (eq $job "prepare") $.Values.tls.certManager.enabled)) | trim | nindent 8 }}
        {{- range $index, $user := $users }}
        {{- with .password }}
        - name: user-{{ $index }}
          secret:
            secretName: {{ quote .secretName }}
            items: [{ key: {{ .key | default "password" | quote }}, path: password }]
        {{- end }}
        {{- end }}
{{- end }}
