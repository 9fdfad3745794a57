# Adds tokens for applications to the StatefulSet of ../firedrilld.yaml:
#
#   kubectl create secret generic firedrill-payments --from-literal=payment.tokens="$(openssl rand -hex 32)"
#   kubectl patch statefulset firedrill --patch-file deploy/kubernetes/patches/payment-tokens.yaml
#   deploy/kubernetes/roll
#
# They have their own Secret, so that an application can mount it without seeing the write token.
spec:
  template:
    spec:
      containers:
        - name: firedrilld
          env:
            - { name: FIREDRILL_SERVER__PAYMENT_TOKENS_FILE, value: "/etc/firedrill-payments/payment.tokens" }
          volumeMounts:
            - { name: payments, mountPath: /etc/firedrill-payments, readOnly: true }
      volumes:
        - name: payments
          secret:
            secretName: firedrill-payments
            defaultMode: 0440
