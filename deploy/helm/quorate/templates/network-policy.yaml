{{- if include "quorate.hasNetworkPolicy" . }}
{{- $name := include "quorate.name" . }}
{{- $policy := .Values.networkPolicy | default dict }}
{{- $jobs := dict "podSelector" (dict "matchLabels" (dict "quorate-job" $name)) }}
{{- $clients := $policy.clients | default (ternary list (list (dict "podSelector" dict)) (not (empty (include "quorate.checksClients" .)))) }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels: { app: {{ $name }} }
spec:
  podSelector:
    matchLabels: { app: {{ $name }} }
  policyTypes: [Ingress]
  ingress:
    # Users and roles do not apply on the peer port. The pods of a recovery have the label of the members too.
    - ports: [{ port: 2380 }]
      from:
        - podSelector:
            matchLabels: { app: {{ $name }} }
    - ports: [{ port: 2379 }]
      {{- with $clients }}
      from:
        - podSelector:
            matchExpressions:
              - { key: app, operator: In, values: [{{ $name }}, {{ $name }}-continuous-backup] }
        {{- prepend . $jobs | toYaml | nindent 8 }}
      {{- end }}
    # Kubernetes admits the probes of the kubelet without a rule.
    - ports: [{ port: 2381 }]
      {{- with $policy.metrics }}
      from: {{- prepend . $jobs | toYaml | nindent 8 }}
      {{- end }}
{{- end }}
