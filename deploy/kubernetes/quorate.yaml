# Three members with TLS between them and for clients. docs/kubernetes.md has the steps.
# `npm run manifests` makes this file from deploy/helm/quorate/templates/members.yaml.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quorate
spec:
  # Only one member may be missing.
  maxUnavailable: 1
  selector:
    matchLabels: { app: quorate }
---
apiVersion: v1
kind: Service
metadata:
  name: quorate-members
  labels: { app: quorate }
spec:
  # Members find each other before they are ready.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: quorate }
  ports:
    - { name: client, port: 2379 }
    - { name: peer, port: 2380 }
---
apiVersion: v1
kind: Service
metadata:
  name: quorate
  labels: { app: quorate }
spec:
  selector: { app: quorate }
  ports:
    - { name: client, port: 2379 }
---
# The Prometheus Operator names a job after its service, and etcd's alert rules select the jobs that have "etcd" in their name.
apiVersion: v1
kind: Service
metadata:
  name: quorate-etcd
  labels: { app: quorate }
spec:
  # A member that is down must stay a target, so that the rules count it.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: quorate }
  ports:
    - { name: metrics, port: 2381 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quorate
  labels: { app: quorate }
  annotations:
    # A request for a recovery changes this value, because tools such as Argo CD do not compare hooks.
    quorate-recovery-request: "{}"
spec:
  serviceName: quorate-members
  replicas: 3
  # No member is ready before a majority runs, so all pods must start together.
  podManagementPolicy: Parallel
  # A rolling update ignores the disruption budget, and deletes a member even while another one is down.
  # update.sh or the job of the chart replaces the pods instead.
  # The null removes the field from a StatefulSet that has had rolling updates.
  updateStrategy: { type: OnDelete, rollingUpdate: null }
  selector:
    matchLabels: { app: quorate }
  template:
    metadata:
      labels:
        app: quorate
    spec:
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      # A service whose name begins with "etcd" would add variables that look like settings.
      enableServiceLinks: false
      securityContext:
        fsGroup: 65532
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app: quorate }
      containers:
        - name: quorate
          image: quorate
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
            # A pod that stops still serves until the nodes have removed it from the service.
            - { name: ETCD_SHUTDOWN_DELAY, value: 5s }
            - { name: ETCD_LISTEN_CLIENT_URLS, value: "https://0.0.0.0:2379" }
            - { name: ETCD_LISTEN_PEER_URLS, value: "https://0.0.0.0:2380" }
            - { name: ETCD_LISTEN_METRICS_URLS, value: "http://0.0.0.0:2381" }
            - { name: ETCD_ADVERTISE_CLIENT_URLS, value: "https://$(ETCD_NAME).quorate-members.$(POD_NAMESPACE).svc:2379" }
            # Peers share a namespace, and the cluster stores their URLs, so these names are short.
            - { name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: "https://$(ETCD_NAME).quorate-members:2380" }
            # Further replicas join these members, so they are not in the list.
            - name: ETCD_INITIAL_CLUSTER
              value: quorate-0=https://quorate-0.quorate-members:2380,quorate-1=https://quorate-1.quorate-members:2380,quorate-2=https://quorate-2.quorate-members:2380
            - { name: ETCD_CERT_FILE, value: /tls/tls.crt }
            - { name: ETCD_KEY_FILE, value: /tls/tls.key }
            - { name: ETCD_TRUSTED_CA_FILE, value: /tls/ca.crt }
            - { name: ETCD_CLIENT_CERT_AUTH, value: "true" }
            - { name: ETCD_PEER_CERT_FILE, value: /tls/tls.crt }
            - { name: ETCD_PEER_KEY_FILE, value: /tls/tls.key }
            - { name: ETCD_PEER_TRUSTED_CA_FILE, value: /tls/ca.crt }
            - { name: ETCD_PEER_CLIENT_CERT_AUTH, value: "true" }
            # All members share one certificate. The certificate of a client lacks this name, even if it has the same CA.
            - { name: ETCD_PEER_CERT_ALLOWED_HOSTNAME, value: quorate-0.quorate-members }
            # That name identifies a peer. Its address cannot, because a sidecar changes it, and reverse DNS may be missing.
            - { name: ETCD_PEER_SKIP_CLIENT_SAN_VERIFICATION, value: "true" }
            # With these, `kubectl exec POD -- etcdctl …` needs no flags.
            - { name: ETCDCTL_CACERT, value: /tls/ca.crt }
            - { name: ETCDCTL_CERT, value: /tls/tls.crt }
            - { name: ETCDCTL_KEY, value: /tls/tls.key }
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
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 500m
              memory: 512Mi
          # A member sizes its heap and its caches when it starts.
          resizePolicy: [{ resourceName: memory, restartPolicy: RestartContainer }]
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/quorate }
            - { name: tls, mountPath: /tls, readOnly: true }
      volumes:
        - name: tls
          secret: { secretName: quorate-tls }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
