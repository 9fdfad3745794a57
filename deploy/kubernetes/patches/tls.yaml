# Turns TLS on in the StatefulSet of ../firedrilld.yaml:
#
#   kubectl create secret generic firedrill-tls --from-file=tls.crt=node.crt --from-file=tls.key=node.key --from-file=ca.crt
#   kubectl patch statefulset firedrill --patch-file deploy/kubernetes/patches/tls.yaml
#   deploy/kubernetes/roll
#
# The Secret `firedrill-tls` has tls.crt, tls.key and ca.crt. All pods share that certificate. It needs the name
# firedrill.NAMESPACE.svc, and any other name that clients use.
spec:
  template:
    metadata:
      annotations:
        # Prometheus scrapes pod addresses, so give its tls_config the CA, and the name above as server_name.
        prometheus.io/scheme: https
    spec:
      containers:
        - name: firedrilld
          env:
            # Repeated, because a variable can refer only to earlier ones, and a patch puts its entries first.
            - { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: FIREDRILL_SERVER__TLS_CERT_FILE, value: "/etc/firedrill-tls/tls.crt" }
            - { name: FIREDRILL_SERVER__TLS_KEY_FILE, value: "/etc/firedrill-tls/tls.key" }
            - { name: FIREDRILL_SERVER__TLS_CA_FILE, value: "/etc/firedrill-tls/ca.crt" }
            - { name: FIREDRILL_SERVER__TLS_PEER_NAME, value: "firedrill.$(NAMESPACE).svc" }
          startupProbe:
            httpGet: { scheme: HTTPS }
          livenessProbe:
            httpGet: { scheme: HTTPS }
          readinessProbe:
            httpGet: { scheme: HTTPS }
          # Without subPath, so that a renewed certificate reaches running pods.
          volumeMounts:
            - { name: tls, mountPath: /etc/firedrill-tls, readOnly: true }
      volumes:
        - name: tls
          secret:
            secretName: firedrill-tls
            defaultMode: 0440
