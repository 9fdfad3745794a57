# Alert rules for Prometheus: name this file in `rule_files`. They expect one job for each cluster.
#
# docs/cluster/metrics.md explains the metrics; alerts.test.yml makes each alert fire.
groups:
  - name: firedrill-cluster
    rules:
      - alert: FiredrillNodeDown
        expr: up == 0 and on (job, instance) last_over_time(firedrill_build_info[1h])
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The node does not answer Prometheus."
          description: "Start it, or read its log: it says why it does not start."
      - alert: FiredrillPeerUnreachable
        expr: firedrill_cluster_targets_unreachable > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The node cannot dial {{ $value }} peers or seeds."
          description: "Check the network, their advertise_addr, and seed_peers."
      - alert: FiredrillFramesRejected
        expr: rate(firedrill_cluster_frames_rejected_total{reason=~"mac|cluster"}[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "A peer has another secret or cluster_name."
          description: "Such nodes form a cluster of their own. Compare the settings of all nodes."
      - alert: FiredrillDuplicateNodeId
        expr: increase(firedrill_cluster_duplicate_node_id_total[10m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "Two processes use one node_id."
          description: "Stop one of them. The log has its address."
      - alert: FiredrillTakeoverInactive
        expr: firedrill_netting_takeover_waiting_for > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "Take-over is configured on this node, but not on all."
          description: "The log names the others. Until they have netting.takeover_after_ms, a dead node's scopes stay down."
      - alert: FiredrillNodesSplit
        expr: firedrill_netting_takeover_unreachable > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The node and {{ $value }} running peers cannot reach each other."
          description: "/health names them. Check the network, the cluster secret, addresses and certificates. If they still own scopes, evict one side."
      - alert: FiredrillForwardsFailing
        expr: >-
          sum without (outcome) (rate(firedrill_netting_forwards_total{outcome!="answered"}[2m]))
          > 0.05 * sum without (outcome) (rate(firedrill_netting_forwards_total[2m]))
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: "More than 5 % of the calls that the node forwards get no answer from the owner."
          description: "The callers' errors name the owner and the reason. Start or repair that node, or evict it."
      - alert: FiredrillTlsFilesInvalid
        expr: firedrill_tls_files_invalid > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The node's TLS files are invalid."
          description: "The log says why. The node keeps the certificate that it has: correct the files before it restarts."
      - alert: FiredrillCertificateExpires
        expr: firedrill_tls_expiry_timestamp_seconds - time() < 7 * 86400
        labels: { severity: warning }
        annotations:
          summary: "The node's certificate has less than a week left."
          description: "Replace its files. The node needs no restart."
      - alert: FiredrillCaExpires
        expr: firedrill_tls_ca_expiry_timestamp_seconds - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: "The CA of the node's certificate has less than two weeks left."
          description: "Clients will refuse every certificate from it. Renew or replace the CA."
      - alert: FiredrillTokenFileInvalid
        expr: firedrill_token_files_invalid > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The node cannot read a file of tokens, so that file's last tokens stay valid."
          description: "The log says why. Correct the file before the node restarts."
      - alert: FiredrillFoldsBlocked
        expr: firedrill_cluster_folds_blocked > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "The peer {{ $labels.peer }} keeps the node from folding counters, so the document grows with every restart."
          description: "Upgrade that peer, or stop it with SIGTERM. The log says what to do if it is gone."
      - alert: FiredrillVersionsDiffer
        expr: count by (job) (count by (job, version) (firedrill_build_info)) > 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The nodes of {{ $labels.job }} run different versions."
          description: "Finish the upgrade."
  - name: firedrill-issuance
    rules:
      - alert: FiredrillIssuanceStandsStill
        expr: firedrill_issuance_standstill > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No row has come for longer than a failover takes."
          description: "/health has the reason and the remedy."
      - alert: FiredrillRowsMissing
        expr: firedrill_issuance_missing_rows > 0 and delta(firedrill_issuance_missing_rows[5m]) >= 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The node lacks {{ $value }} rows, and is not catching up."
          description: "Start a node that has them. /health says which node sealed them."
      - alert: FiredrillRowsNotWritten
        expr: increase(firedrill_issuance_writes_refused_total[5m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The store refuses rows."
          description: "The disk is full or failing, or the database is away. The log says which."
      - alert: FiredrillRowsConflict
        expr: increase(firedrill_issuance_rows_conflicting_total[10m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "A peer has another row under the same number."
          description: "Keep the stores of all nodes, and compare their answers to /audit."
      - alert: FiredrillIssuanceSettingsDiffer
        expr: firedrill_issuance_settings_differ > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "A peer has another value for issuance.{{ $labels.key }}."
          description: "/health names the peer and both values. Set the same one on every node."
  - name: firedrill-netting
    rules:
      - alert: FiredrillLedgerUnavailable
        expr: firedrill_netting_store_up == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The node cannot read the ledger."
          description: "The log has the error of the database."
      - alert: FiredrillCannotCommit
        # A database that does not answer has the alert above, and an eviction is deliberate.
        expr: firedrill_netting_can_commit == 0 unless firedrill_netting_store_up == 0 unless firedrill_netting_takeover_evicted == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The node can read its database, but cannot commit payments."
          description: "/health/commit has the reason, and the log has the error of the database."
      - alert: FiredrillCallsFailing
        # By operation, so that successful reads do not hide failing payments.
        expr: >-
          sum without (outcome) (rate(firedrill_netting_calls_total{outcome=~"STORE.UNAVAILABLE|STORE.LOST|STORE.CONFUSED"}[2m]))
          > 0.05 * sum without (outcome) (rate(firedrill_netting_calls_total[2m]))
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: "More than 5 % of the calls of {{ $labels.operation }} fail in the store."
          description: "The log has the error. Look for a full disk, a locked account or too few connections."
      - alert: FiredrillLedgerMissing
        expr: firedrill_netting_ledger_missing > 0
        labels: { severity: critical }
        annotations:
          summary: "The ledger is empty, where there had been money."
          description: "Stop the node, and put the ledger back as its log says, or correct store.url."
      - alert: FiredrillStoreFault
        # The other two causes have alerts of their own.
        expr: firedrill_store_fault{cause!~"ledger_missing|rows_unwritable"} > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The node refuses its database, cannot record its position, or credits have stopped: {{ $labels.cause }}."
          description: "/health and the log say what to do."
      - alert: FiredrillTransactionsLost
        # A node can find a loss before it is scraped for the first time, and increase() would miss that.
        expr: >-
          firedrill_store_lost_transactions_total > 0
          unless firedrill_store_lost_transactions_total == firedrill_store_lost_transactions_total offset 30m
        labels: { severity: critical }
        annotations:
          summary: "The ledger has lost committed transactions, as after a failover to an asynchronous standby."
          description: "Callers have to repeat their latest calls: follow Repeat lost payments in the operating guide."
      - alert: FiredrillAccountsFrozen
        expr: firedrill_netting_frozen_accounts > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} accounts were altered in the database, and cannot be used."
          description: "The log names them. Find out who did it, then POST /netting/reconcile."
      - alert: FiredrillLedgerAltered
        expr: firedrill_netting_altered_rows > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} rows of the ledger were altered in the database."
          description: "The log names them, and says what to do."
      - alert: FiredrillSessionStuck
        expr: increase(firedrill_netting_settles_failed_total{code=~"CHAIN.BROKEN|LEDGER.OVERFLOW"}[10m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "A session cannot be settled: {{ $labels.code }}."
          description: "Its money stays reserved. The log names the session."
      - alert: FiredrillOrphans
        expr: firedrill_netting_orphans > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "A node that is down has left sessions unsettled, and their money stays reserved."
          description: "Start that node, or recover the sessions that GET /netting/orphans lists."
      - alert: FiredrillOrphansNotSettled
        expr: increase(firedrill_netting_orphans_failed_total[10m]) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Sweeps cannot settle sessions that a node left behind."
          description: "GET /netting/orphans lists them, and recovering one says why."
      - alert: FiredrillArchiveFailing
        expr: firedrill_netting_archive_failing > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "Archiving fails, so the database grows."
          description: "Nothing is lost. The log says why; usually the folder is full or not writable."
