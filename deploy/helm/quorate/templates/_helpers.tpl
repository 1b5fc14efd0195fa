{{- define "quorate.name" -}}
{{ .Values.fullnameOverride | default (ternary .Release.Name (printf "%s-quorate" .Release.Name) (contains "quorate" .Release.Name)) }}
{{- end }}

{{- define "quorate.scheme" -}}
{{ ternary "https" "http" .Values.tls.enabled }}
{{- end }}

{{- define "quorate.serviceDomain" -}}
svc{{ with .Values.clusterDomain }}.{{ . }}{{ end }}
{{- end }}

{{/* Only cert-manager must know the domain beforehand. Otherwise the image corrects the default. */}}
{{- define "quorate.findsDomain" -}}
{{ if and (eq .Values.clusterDomain "cluster.local") (not (and .Values.tls.enabled .Values.tls.certManager.enabled)) }}true{{ end }}
{{- end }}

{{/* The values of an earlier chart lack `networkPolicy`, and --reuse-values does not add it. */}}
{{- define "quorate.hasNetworkPolicy" -}}
{{ if ne (toString (.Values.networkPolicy).enabled) "false" }}true{{ end }}
{{- end }}

{{/* Tells whether a client needs a certificate or a password. */}}
{{- define "quorate.checksClients" -}}
{{ if or .Values.auth.enabled (and .Values.tls.enabled .Values.tls.clientCertAuth) }}true{{ end }}
{{- end }}

{{- define "quorate.image" -}}
{{- with .Values.image -}}
image: {{ print .repository (ternary "" (print ":" .tag) (empty .tag)) (ternary "" (print "@" .digest) (empty .digest)) | toYaml }}
{{- with .pullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
{{- end }}
{{- end }}

{{/* Takes the root and "client" or "peer". Returns the name of the secret with that certificate, if there is one. */}}
{{- define "quorate.tlsSecret" -}}
{{- $root := first . }}
{{- $isPeer := eq (last .) "peer" }}
{{- with $root.Values.tls }}
{{- if .certManager.enabled }}
{{- /* Another issuer gets another secret. Otherwise cert-manager would change the CA of all members at once. */}}
{{- $issuer := ternary .certManager.peerIssuerRef .certManager.issuerRef $isPeer }}
{{- include "quorate.name" $root }}-{{ ternary "peer" "client" $isPeer }}-tls
{{- with $issuer }}-{{ printf "%s/%s/%s" (.group | default "cert-manager.io") (.kind | default "Issuer") .name | sha256sum | trunc 8 }}{{ end }}
{{- else }}
{{- ternary .peerSecretName .secretName $isPeer }}
{{- end }}
{{- end }}
{{- end }}

{{/* Takes a quantity of Kubernetes, such as 0.5Gi. */}}
{{- define "quorate.bytes" -}}
{{- $unit := regexFind "[a-zA-Z]+$" (toString .) }}
{{- $units := dict "m" 0.001 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 }}
{{- mulf (trimSuffix $unit (toString .)) (get $units $unit | default 1) }}
{{- end }}

{{/* Kubernetes expands $(NAME) in arguments and variables, and reads $$ as one dollar sign. */}}
{{- define "quorate.literal" -}}
{{ ternary . (toJson .) (kindIs "string" .) | replace "$" "$$" | quote }}
{{- end }}

{{- define "quorate.env" -}}
{{- range $name, $value := . }}
{{- if not (kindIs "invalid" $value) }}
- { name: {{ quote $name }}, value: {{ include "quorate.literal" $value }} }
{{- end }}
{{- end }}
{{- end }}

{{/* Returns the fields that all pods share. `security` may have further defaults for the security context. */}}
{{- define "quorate.pod" -}}
# A service whose name begins with "etcd" would add variables that look like settings.
enableServiceLinks: false
securityContext: {{- merge (deepCopy .Values.podSecurityContext) (.security | default dict) | toYaml | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "quorate.containerSecurity" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{/* Takes a `storage` of the values. */}}
{{- define "quorate.claimSpec" -}}
accessModes: [ReadWriteOnce]
{{- with .className }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests: { storage: {{ .size }} }
{{- end }}

{{- define "quorate.tlsClientEnv" -}}
- { name: ETCDCTL_CACERT, value: /tls/ca.crt }
- { name: ETCDCTL_CERT, value: /tls/tls.crt }
- { name: ETCDCTL_KEY, value: /tls/tls.key }
{{- end }}

{{/* The next three templates connect a backup to the cluster. */}}
{{- define "quorate.clientEnv" -}}
- { name: ETCDCTL_ENDPOINTS, value: "{{ include "quorate.scheme" . }}://{{ include "quorate.name" . }}:2379" }
{{- if .Values.tls.enabled }}
{{ include "quorate.tlsClientEnv" . }}
{{- end }}
{{- if .Values.auth.enabled }}
- { name: ETCDCTL_USER, value: root }
- { name: ETCDCTL_PASSWORD_FILE, value: /root-password/password }
{{- end }}
{{- end }}

{{- define "quorate.clientMounts" -}}
{{- if .Values.tls.enabled }}
- { name: tls, mountPath: /tls, readOnly: true }
{{- end }}
{{- if .Values.auth.enabled }}
- { name: root-password, mountPath: /root-password, readOnly: true }
{{- end }}
{{- end }}

{{- define "quorate.clientVolumes" -}}
{{- if .Values.tls.enabled }}
- name: tls
  secret: { secretName: {{ include "quorate.tlsSecret" (list . "client") | toYaml }}{{ if .isOptional }}, optional: true{{ end }} }
{{- end }}
{{- if .Values.auth.enabled }}
- name: root-password
  secret:
    secretName: {{ quote .Values.auth.rootPassword.secretName }}
    items: [{ key: {{ quote .Values.auth.rootPassword.key }}, path: password }]
    {{- if .isOptional }}
    optional: true
    {{- end }}
{{- end }}
{{- end }}

{{- define "quorate.joinVolume" -}}
- name: join
  secret:
    secretName: {{ quote .Values.joinToken.secretName }}
    items: [{ key: {{ quote .Values.joinToken.key }}, path: token }]
{{- end }}

{{/* Takes `labels` and `annotations`, and returns those that are not empty. */}}
{{- define "quorate.metadata" -}}
{{- range $field, $map := . }}
{{- with $map }}
{{ $field }}: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}

{{/* The values of an earlier chart lack `jobs`, and --reuse-values does not add it. Parentheses allow that. */}}
{{- define "quorate.jobPodMetadata" -}}
{{- $labels := merge (dict "quorate-job" (include "quorate.name" .)) ((.Values.jobs).podLabels | default dict) -}}
{{ include "quorate.metadata" (dict "labels" $labels "annotations" (.Values.jobs).podAnnotations) | trim }}
{{- end }}

{{/* Takes the root and a path. Returns a file that the chart has as a link to deploy/monitoring. */}}
{{- define "quorate.linkedFile" -}}
{{- $text := (first .).Files.Get (last .) }}
{{- if or (empty $text) (hasPrefix "../" $text) }}
{{- fail (printf "The chart's file %s must be a symbolic link to deploy/%s. Clone the repository with core.symlinks=true, or copy that file into the chart." (last .) (last .)) }}
{{- end }}
{{- $text }}
{{- end }}
