# Lets only the members reach the peer port.
# `npm run manifests` makes this file from deploy/helm/quorate/templates/network-policy.yaml.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: quorate
  labels: { app: quorate }
spec:
  podSelector:
    matchLabels: { app: quorate }
  policyTypes: [Ingress]
  ingress:
    # Users and roles do not apply on the peer port. The pods of a recovery have the label of the members too.
    - ports: [{ port: 2380 }]
      from:
        - podSelector:
            matchLabels: { app: quorate }
    - ports: [{ port: 2379 }]
    # Kubernetes admits the probes of the kubelet without a rule.
    - ports: [{ port: 2381 }]
