{{- include "quorate.checkValues" . }}
{{- include "quorate.checkChanges" . }}
{{- $name := include "quorate.name" . }}
{{- $scheme := include "quorate.scheme" . }}
{{- $peerSecret := include "quorate.tlsSecret" (list . "peer") }}
{{- $founders := list }}
{{- range until (min 3 .Values.replicas | int) }}
{{- $founders = append $founders (printf "%s-%d=%s://%s-%d.%s-members:2380" $name . $scheme $name . $name) }}
{{- end -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-members
  labels: { app: {{ $name }} }
spec:
  {{- with .Values.ipFamilyPolicy }}
  ipFamilyPolicy: {{ . }}
  {{- end }}
  # Members find each other before they are ready.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: {{ $name }} }
  ports:
    - { name: client, port: 2379 }
    - { name: peer, port: 2380 }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: { app: {{ $name }} }
spec:
  {{- with .Values.ipFamilyPolicy }}
  ipFamilyPolicy: {{ . }}
  {{- end }}
  selector: { app: {{ $name }} }
  ports:
    - { name: client, port: 2379 }
---
# The Prometheus Operator names a job after its service, and etcd's alert rules select the jobs that have "etcd" in their name.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-etcd
  labels: { app: {{ $name }} }
spec:
  # A member that is down must stay a target, so that the rules count it.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: {{ $name }} }
  ports:
    - { name: metrics, port: 2381 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
spec:
  # Only one member may be missing.
  maxUnavailable: 1
  {{- if eq (int .Values.replicas) 1 }}
  # Otherwise no upgrade could replace a single member that does not start.
  unhealthyPodEvictionPolicy: AlwaysAllow
  {{- end }}
  selector:
    matchLabels: { app: {{ $name }} }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: { app: {{ $name }} }
  annotations:
    # A request for a recovery changes this value, because tools such as Argo CD do not compare hooks.
    quorate-recovery-request: {{ include "quorate.recoveryRequest" . | quote }}
spec:
  serviceName: {{ $name }}-members
  replicas: {{ .Values.replicas }}
  # No member is ready before a majority runs, so all pods must start together.
  podManagementPolicy: Parallel
  # A rolling update ignores the disruption budget, and deletes a member even while another one is down.
  # update.sh or the job of the chart replaces the pods instead.
  # The null removes the field from a StatefulSet that has had rolling updates.
  updateStrategy: { type: OnDelete, rollingUpdate: null }
  selector:
    matchLabels: { app: {{ $name }} }
  template:
    metadata:
      labels: {{- merge (dict "app" $name) .Values.podLabels | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      {{- include "quorate.pod" . | nindent 6 }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- range . }}
        - {{- merge (deepCopy .) (dict "labelSelector" (dict "matchLabels" (dict "app" $name))) | toYaml | nindent 10 }}
        {{- end }}
      {{- end }}
      affinity:
        {{- with .Values.affinity }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app: {{ $name }} }
        {{- end }}
      containers:
        - name: quorate
          {{- include "quorate.image" . | nindent 10 }}
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
            - { name: metrics, containerPort: 2381 }
          env:
            - name: ETCD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - { name: ETCD_DATA_DIR, value: /var/lib/quorate/data }
            - { name: ETCD_AUTOPILOT, value: "true" }
            {{- if not (hasKey .Values.env "ETCD_SHUTDOWN_DELAY") }}
            # A pod that stops still serves until the nodes have removed it from the service.
            - { name: ETCD_SHUTDOWN_DELAY, value: 5s }
            {{- end }}
            - { name: ETCD_LISTEN_CLIENT_URLS, value: "{{ $scheme }}://0.0.0.0:2379" }
            - { name: ETCD_LISTEN_PEER_URLS, value: "{{ $scheme }}://0.0.0.0:2380" }
            - { name: ETCD_LISTEN_METRICS_URLS, value: "http://0.0.0.0:2381" }
            - { name: ETCD_ADVERTISE_CLIENT_URLS, value: "{{ $scheme }}://$(ETCD_NAME).{{ $name }}-members.$(POD_NAMESPACE).{{ include "quorate.serviceDomain" . }}:2379" }
            {{- if include "quorate.findsDomain" . }}
            - { name: QUORATE_DOMAIN_FROM, value: /etc/resolv.conf }
            {{- end }}
            # Peers share a namespace, and the cluster stores their URLs, so these names are short.
            - { name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: "{{ $scheme }}://$(ETCD_NAME).{{ $name }}-members:2380" }
            # Further replicas join these members, so they are not in the list.
            - name: ETCD_INITIAL_CLUSTER
              value: {{ join "," $founders }}
            {{- if .Values.auth.enabled }}
            # A new cluster serves no client before authentication is on.
            - { name: ETCD_INITIAL_ROOT_PASSWORD_FILE, value: /root-password/password }
            {{- end }}
            {{- if .Values.joinToken.secretName }}
            - { name: ETCD_JOIN_TOKEN_FILE, value: /join/token }
            {{- end }}
            {{- if .Values.tls.enabled }}
            - { name: ETCD_CERT_FILE, value: /tls/tls.crt }
            - { name: ETCD_KEY_FILE, value: /tls/tls.key }
            {{- if .Values.tls.clientCertAuth }}
            - { name: ETCD_TRUSTED_CA_FILE, value: /tls/ca.crt }
            - { name: ETCD_CLIENT_CERT_AUTH, value: "true" }
            {{- end }}
            {{- $peerFolder := ternary "/tls" "/peer-tls" (empty $peerSecret) }}
            - { name: ETCD_PEER_CERT_FILE, value: {{ $peerFolder }}/tls.crt }
            - { name: ETCD_PEER_KEY_FILE, value: {{ $peerFolder }}/tls.key }
            - { name: ETCD_PEER_TRUSTED_CA_FILE, value: {{ $peerFolder }}/ca.crt }
            - { name: ETCD_PEER_CLIENT_CERT_AUTH, value: "true" }
            # All members share one certificate. The certificate of a client lacks this name, even if it has the same CA.
            - { name: ETCD_PEER_CERT_ALLOWED_HOSTNAME, value: {{ $name }}-0.{{ $name }}-members }
            {{- if not (hasKey .Values.env "ETCD_PEER_SKIP_CLIENT_SAN_VERIFICATION") }}
            # That name identifies a peer. Its address cannot, because a sidecar changes it, and reverse DNS may be missing.
            - { name: ETCD_PEER_SKIP_CLIENT_SAN_VERIFICATION, value: "true" }
            {{- end }}
            # With these, `kubectl exec POD -- etcdctl …` needs no flags.
            {{- include "quorate.tlsClientEnv" . | nindent 12 }}
            {{- end }}
            {{- with .Values.env }}
            {{- include "quorate.env" . | trim | nindent 12 }}
            {{- end }}
          # A start may take 30 minutes. A member that is killed while it loads its keys must begin again.
          startupProbe:
            httpGet: { path: /readyz, port: metrics }
            periodSeconds: 2
            failureThreshold: 900
          # A member is ready only when it is a voter and has applied all committed entries.
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            periodSeconds: 5
          livenessProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 10
            failureThreshold: 6
            timeoutSeconds: 10
          resources: {{- toYaml .Values.resources | nindent 12 }}
          # A member sizes its heap and its caches when it starts.
          resizePolicy: [{ resourceName: memory, restartPolicy: RestartContainer }]
          {{- include "quorate.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/quorate }
            {{- include "quorate.clientMounts" . | trim | nindent 12 }}
            {{- if $peerSecret }}
            - { name: peer-tls, mountPath: /peer-tls, readOnly: true }
            {{- end }}
            {{- if .Values.joinToken.secretName }}
            - { name: join, mountPath: /join, readOnly: true }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        {{- include "quorate.clientVolumes" . | trim | nindent 8 }}
        {{- with $peerSecret }}
        - name: peer-tls
          secret: { secretName: {{ toYaml . }} }
        {{- end }}
        {{- if .Values.joinToken.secretName }}
        {{- include "quorate.joinVolume" . | nindent 8 }}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec: {{- include "quorate.claimSpec" .Values.storage | nindent 8 }}
