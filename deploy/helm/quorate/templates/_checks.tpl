{{/* Fails for values that the schema allows, but that cannot work. */}}
{{- define "quorate.checkValues" -}}
{{- $name := include "quorate.name" . }}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,43}[a-z0-9])?$" $name) }}
  {{- fail (printf "The name %q must begin with a letter, and have at most 45 small letters, digits and hyphens. Set fullnameOverride." $name) }}
{{- end }}
{{- if not .Values.image.repository }}
  {{- fail "Set image.repository to the image that you have built from deploy/Dockerfile." }}
{{- end }}
{{- if eq (int .Values.replicas) 2 }}
  {{- fail "replicas cannot be 2, because two members lose their majority whenever one of them restarts. Use 1 or 3." }}
{{- end }}

{{- $resources := .Values.resources | default dict }}
{{- with dig "limits" "memory" "" $resources }}
  {{- $bytes := include "quorate.bytes" . | float64 }}
  {{- $request := dig "requests" "memory" 0 $resources }}
  {{- if lt $bytes (include "quorate.bytes" "128Mi" | float64) }}
    {{- fail (printf "resources.limits.memory is %v, but a member needs at least 128Mi." .) }}
  {{- else if lt $bytes (include "quorate.bytes" $request | float64) }}
    {{- fail (printf "resources.limits.memory is %v, so lower resources.requests.memory, which is %v." . $request) }}
  {{- end }}
{{- end }}

{{- with .Values.tls }}
  {{- $hasSecret := or .secretName .peerSecretName }}
  {{- if and (not .enabled) (or $hasSecret .certManager.enabled) }}
    {{- fail "tls.enabled is false, so remove tls.secretName, tls.peerSecretName and tls.certManager.enabled." }}
  {{- else if and $hasSecret .certManager.enabled }}
    {{- fail "With tls.certManager.enabled the chart names the secrets, so remove tls.secretName and tls.peerSecretName." }}
  {{- else if and .enabled (not .secretName) (not .certManager.enabled) }}
    {{- fail "The members need a certificate. Set tls.secretName or tls.certManager.enabled=true, or else tls.enabled=false." }}
  {{- else if and (not .certManager.enabled) (or .certManager.issuerRef .certManager.peerIssuerRef .certManager.dnsNames) }}
    {{- fail "The values in tls.certManager need tls.certManager.enabled=true." }}
  {{- else if and (not .enabled) (not $.Values.joinToken.secretName) }}
    {{- fail (printf "Without TLS, members need a token to join. Run `openssl rand -hex 32 | kubectl create secret generic %s-join --from-file=token=/dev/stdin`, and set joinToken.secretName=%s-join." $name $name) }}
  {{- end }}
{{- end }}

{{- with .Values.auth }}
  {{- if and .enabled (not .rootPassword.secretName) }}
    {{- fail "auth.enabled needs auth.rootPassword.secretName, the secret with the password of the user root." }}
  {{- else if and (not .enabled) (or .users .roles) }}
    {{- fail "auth.users and auth.roles need auth.enabled=true. Without it, every client may do everything." }}
  {{- end }}
  {{- $roles := list "root" }}
  {{- range .roles }}
    {{- if has .name $roles }}
      {{- fail (printf "auth.roles: the role %q is built in, or is listed twice." .name) }}
    {{- end }}
    {{- $roles = append $roles .name }}
  {{- end }}
  {{- $users := list "root" }}
  {{- range $user := .users }}
    {{- if has .name $users }}
      {{- fail (printf "auth.users: the user %q is built in, or is listed twice." .name) }}
    {{- else if and (not .password) (not (and $.Values.tls.enabled $.Values.tls.clientCertAuth)) }}
      {{- fail (printf "auth.users: the user %q needs a password, because clients have no certificates." .name) }}
    {{- end }}
    {{- $users = append $users .name }}
    {{- range .roles }}
      {{- if not (has . $roles) }}
        {{- fail (printf "auth.users: the user %q has the role %q, which auth.roles does not list." $user.name .) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}

{{- range $variable, $_ := .Values.env }}
  {{- if regexMatch "^ETCD_(NAME|DATA_DIR|AUTOPILOT|CONFIG_FILE|FORCE_NEW_CLUSTER|JOIN(_TOKEN_FILE)?|DISCOVERY.*|INITIAL_(CLUSTER|AUTH|ROOT_PASSWORD_FILE)|(LISTEN|ADVERTISE|INITIAL_ADVERTISE)_(CLIENT|PEER|METRICS)_URLS|(PEER_)?(CERT_FILE|KEY_FILE|TRUSTED_CA_FILE|CLIENT_CERT_AUTH|AUTO_TLS)|PEER_CERT_ALLOWED_.*)$" $variable }}
    {{- fail (printf "env: %s conflicts with the settings of the chart." $variable) }}
  {{- end }}
{{- end }}
{{- range $variable := concat (keys .Values.env) (keys .Values.backup.env) }}
  {{- if regexMatch "(PASSWORD|SECRET_ACCESS_KEY|SESSION_TOKEN)$" $variable }}
    {{- fail (printf "%s would be readable in the manifests. Use auth.rootPassword or backup.envSecretName." $variable) }}
  {{- end }}
{{- end }}
{{- range $value, $labels := dict "podLabels" .Values.podLabels "backup.podLabels" .Values.backup.podLabels "jobs.podLabels" (.Values.jobs).podLabels }}
  {{- if hasKey ($labels | default dict) "app" }}
    {{- fail (printf "%s cannot have the label app, because the services select the members by it." $value) }}
  {{- end }}
{{- end }}

{{- with .Values.recovery }}
  {{- if and (not .requestedAt) (or .from .moment) }}
    {{- fail "A recovery needs the present time: add --set recovery.requestedAt=$(date -u +%FT%TZ)." }}
  {{- else if and .requestedAt (not (regexMatch (printf "^(members|backup|%s-[0-8])$" $name) (.from | default ""))) }}
    {{- fail (printf "Set recovery.from to members, to backup, or to the name of a pod, such as %s-0." $name) }}
  {{- else if and (eq (toString .from) "backup") .withoutBackup }}
    {{- fail "recovery.from=backup contradicts recovery.withoutBackup." }}
  {{- else if and (eq (toString .from) "backup") (not .moment) }}
    {{- fail "recovery.from=backup needs recovery.moment, a time or a revision. The latest moment may be that of a cluster that has lost its data." }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Fails for changes that a running cluster cannot follow. `helm template` sees no cluster, and skips these checks. */}}
{{- define "quorate.checkChanges" -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "quorate.name" .) }}
  {{- range (first .spec.template.spec.containers).env }}
    {{- if and (eq .name "ETCD_LISTEN_PEER_URLS") (not (hasPrefix (print (include "quorate.scheme" $) ":") .value)) }}
      {{- fail "tls.enabled cannot change, because members with and without TLS cannot reach each other. Install a second release, and copy the keys with `etcdctl make-mirror`." }}
    {{- end }}
  {{- end }}
  {{- with (first .spec.volumeClaimTemplates).spec }}
    {{- if ne (.storageClassName | default "") $.Values.storage.className }}
      {{- fail (printf "storage.className cannot change. Set it to %q again." (.storageClassName | default "")) }}
    {{- else if ne .resources.requests.storage $.Values.storage.size }}
      {{- fail (printf "storage.size cannot change. Set it to %s. To enlarge the volumes, edit their PersistentVolumeClaims." .resources.requests.storage) }}
    {{- end }}
  {{- end }}
  {{- include "quorate.checkFirstPolicy" $ }}
{{- end }}
{{- end }}

{{/* Fails if the first NetworkPolicy of a running release would change who reaches its client port. */}}
{{- define "quorate.checkFirstPolicy" -}}
{{- if and (include "quorate.hasNetworkPolicy" .) (not (.Values.networkPolicy).clients) }}
  {{- $name := include "quorate.name" . }}
  {{- $policies := list }}
  {{- range (lookup "networking.k8s.io/v1" "NetworkPolicy" .Release.Namespace "").items }}
    {{- /* The policy of another release selects another app. */}}
    {{- if and (has "Ingress" .spec.policyTypes) (eq $name (dig "podSelector" "matchLabels" "app" $name .spec)) }}
      {{- $policies = append $policies .metadata.name }}
    {{- end }}
  {{- end }}
  {{- if has $name $policies }}
  {{- else if $policies }}
    {{- fail (printf "The chart adds a NetworkPolicy, which may admit clients that your policies (%s) keep out. List the clients in networkPolicy.clients, or set networkPolicy.enabled=false if your policies protect the port 2380." (join ", " $policies)) }}
  {{- else if not (include "quorate.checksClients" .) }}
    {{- fail "Clients need neither a certificate nor a password, so the chart's NetworkPolicy would cut off the clients in other namespaces. List the clients in networkPolicy.clients, or set auth.enabled=true." }}
  {{- end }}
{{- end }}
{{- end }}
