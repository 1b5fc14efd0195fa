{{- /* The jobs that Helm runs before and after a change. */}}
{{- define "quorate.updateRules" -}}
{{- $name := include "quorate.name" .root }}
{{- $replicas := int .root.Values.replicas }}
{{- $pods := list }}
{{- range until $replicas }}
{{- $pods = append $pods (printf "%s-%d" $name .) }}
{{- end }}
{{- $surplusClaims := list }}
{{- range untilStep $replicas 9 1 }}
{{- $surplusClaims = append $surplusClaims (printf "data-%s-%d" $name .) }}
{{- end }}
- { apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ $name }}], verbs: [get] }
- { apiGroups: [""], resources: [pods], resourceNames: {{ toJson $pods }}, verbs: [get{{ if ne .job "prepare" }}, delete{{ end }}] }
{{- if eq .job "prepare" }}
- { apiGroups: [""], resources: [configmaps], resourceNames: [{{ $name }}-recoveries], verbs: [get] }
{{- else if eq .job "update" }}
- { apiGroups: [""], resources: [pods/eviction], resourceNames: {{ toJson $pods }}, verbs: [create] }
{{- end }}
{{- if and $surplusClaims (ne .job "repair") }}
- { apiGroups: [""], resources: [persistentvolumeclaims], resourceNames: {{ toJson $surplusClaims }}, verbs: [delete] }
{{- end }}
{{- end }}

{{- $name := include "quorate.name" . }}
{{- $jobs := list (dict "job" "prepare" "hooks" "pre-upgrade,pre-rollback") (dict "job" "update" "hooks" "post-install,post-upgrade,post-rollback") }}
{{- /* With --wait, Helm runs no later hook until the release works. So an ordinary job replaces pods that do not start. */}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if lt (int .status.readyReplicas) (int .spec.replicas) }}
{{- $jobs = append $jobs (dict "job" "repair" "name" (printf "%s-repair-%d" $name $.Release.Revision)) }}
{{- end }}
{{- end }}
{{- range $jobs }}
{{- $rules := include "quorate.updateRules" (dict "root" $ "job" .job) }}
{{- include "quorate.job" (dict "root" $ "job" .job "name" (.name | default (printf "%s-%s" $name .job)) "hooks" .hooks "weight" 0 "rules" $rules) }}
{{- end }}
