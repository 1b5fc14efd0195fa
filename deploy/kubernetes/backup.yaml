# Saves a snapshot every six hours, and keeps those of seven days. continuous-backup.yaml loses less.
# `npm run manifests` makes this file from deploy/helm/quorate/templates/snapshots.yaml.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: quorate-backup
  annotations: { helm.sh/resource-policy: keep }
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: { storage: 50Gi }
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: quorate-backup
spec:
  schedule: "0 */6 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      # A job that hangs would otherwise prevent all later ones.
      activeDeadlineSeconds: 3600
      template:
        metadata:
          labels:
            quorate-job: quorate
        spec:
          restartPolicy: OnFailure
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
          containers:
            - name: backup
              image: quorate
              # An old file goes only if a later snapshot continues its history.
              command: [etcdctl, snapshot, rotate, /backup/quorate-backup, --retention-days=7]
              env:
                - { name: ETCDCTL_ENDPOINTS, value: "https://quorate:2379" }
                - { name: ETCDCTL_CACERT, value: /tls/ca.crt }
                - { name: ETCDCTL_CERT, value: /tls/tls.crt }
                - { name: ETCDCTL_KEY, value: /tls/tls.key }
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: { drop: [ALL] }
              volumeMounts:
                - { name: backup, mountPath: /backup }
                - { name: tls, mountPath: /tls, readOnly: true }
          volumes:
            - name: backup
              persistentVolumeClaim: { claimName: quorate-backup }
            - name: tls
              secret: { secretName: quorate-tls }
