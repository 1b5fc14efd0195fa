{{- with .Values.tls.certManager }}
{{- if .enabled }}
{{- $name := include "quorate.name" $ }}
{{- $namespace := $.Release.Namespace }}
{{- $domains := list "" (printf ".%s" $namespace) (printf ".%s.svc" $namespace) (printf ".%s.%s" $namespace (include "quorate.serviceDomain" $)) | uniq }}
{{- $settings := . }}
{{- if not (and .issuerRef .peerIssuerRef) }}
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-self-signed
spec:
  selfSigned: {}
{{- end }}
{{- range $use, $issuer := dict "client" .issuerRef "peer" .peerIssuerRef }}
{{- $ca := printf "%s-%s-ca" $name $use }}
{{- if not $issuer }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $ca }}
spec:
  isCA: true
  commonName: {{ $ca }}
  secretName: {{ $ca }}
  duration: 87600h
  # A renewed CA keeps its key, so that old and new certificates trust each other.
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Never }
  issuerRef: { kind: Issuer, name: {{ $name }}-self-signed }
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $ca }}
spec:
  ca: { secretName: {{ $ca }} }
{{- end }}
{{- $secret := include "quorate.tlsSecret" (list $ $use) }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $secret }}
spec:
  commonName: {{ $name }}-members
  secretName: {{ $secret }}
  duration: {{ $settings.duration }}
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  usages: [digital signature, server auth, client auth]
  dnsNames:
    {{- range $domains }}
    - "*.{{ $name }}-members{{ . }}"
    {{- end }}
    {{- if eq $use "client" }}
    {{- range $domains }}
    - "{{ $name }}{{ . }}"
    {{- end }}
    {{- range $settings.dnsNames }}
    - {{ quote . }}
    {{- end }}
    - localhost
  ipAddresses: [127.0.0.1]
    {{- end }}
  issuerRef: {{- $issuer | default (dict "kind" "Issuer" "name" $ca) | toYaml | nindent 4 }}
{{- end }}
{{- end }}
{{- end }}
