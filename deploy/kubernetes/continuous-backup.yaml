# Saves every change within a second, and keeps seven days. See docs/backup.md.
# `npm run manifests` makes this file from deploy/helm/quorate/templates/continuous-backup.yaml.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: quorate-continuous-backup
  annotations: { helm.sh/resource-policy: keep }
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: { storage: 100Gi }
---
# The name has no "etcd", because etcd's alert rules would take the job for a member.
apiVersion: v1
kind: Service
metadata:
  name: quorate-continuous-backup
  labels: { app: quorate-continuous-backup }
spec:
  # The metrics matter most while the job is not healthy.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: quorate-continuous-backup }
  ports:
    - { name: metrics, port: 9379 }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: quorate-continuous-backup
spec:
  replicas: 1
  # Only one node can mount the volume.
  strategy: { type: Recreate }
  selector:
    matchLabels: { app: quorate-continuous-backup }
  template:
    metadata:
      labels:
        app: quorate-continuous-backup
    spec:
      # The job may need 25 seconds after SIGTERM to save its last changes.
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      # A service whose name begins with "etcd" would add variables that look like settings.
      enableServiceLinks: false
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: backup
          image: quorate
          args:
            - backup
            - run
            # For S3, use --to=s3://BUCKET/PREFIX, and give the variables AWS_… from a secret.
            - "--to=/backup"
            - "--listen-metrics=:9379"
          ports:
            - { name: metrics, containerPort: 9379 }
          env:
            - { name: ETCDCTL_ENDPOINTS, value: "https://quorate:2379" }
            - { name: ETCDCTL_CACERT, value: /tls/ca.crt }
            - { name: ETCDCTL_CERT, value: /tls/tls.crt }
            - { name: ETCDCTL_KEY, value: /tls/tls.key }
          # /health also fails for problems that a restart does not cure, such as a CORRUPT alarm, so it must not be a liveness probe.
          readinessProbe:
            httpGet: { path: /health, port: metrics }
          resources:
            requests:
              cpu: 100m
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: backup, mountPath: /backup }
            - { name: tls, mountPath: /tls, readOnly: true }
      volumes:
        - name: backup
          persistentVolumeClaim: { claimName: quorate-continuous-backup }
        - name: tls
          secret: { secretName: quorate-tls }
