# For `promtool test rules`: each alert fires for the node `bad`, and for no other.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - input_series:
      - { series: 'up{job="a",instance="bad"}', values: 1x10 0x30 }
      - { series: 'firedrill_build_info{job="a",instance="bad"}', values: 1x10 stale }
      - { series: 'up{job="a",instance="restarted"}', values: 1x38 0 0 }
      - { series: 'firedrill_build_info{job="a",instance="restarted"}', values: 1x38 stale }
      - { series: 'up{job="b",instance="no-node"}', values: 0x40 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="FiredrillNodeDown",instance="bad"}', value: 1 }]
  - input_series:
      - { series: 'firedrill_cluster_targets_unreachable{instance="bad"}', values: 1x40 }
      - { series: 'firedrill_cluster_targets_unreachable{instance="recovered"}', values: 1x5 0x35 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="FiredrillPeerUnreachable",instance="bad"}', value: 1 }]
  - input_series:
      - { series: 'firedrill_cluster_frames_rejected_total{instance="bad",reason="mac"}', values: 0+1x40 }
      - { series: 'firedrill_cluster_frames_rejected_total{instance="recovered",reason="mac"}', values: 0 7x40 }
      - { series: 'firedrill_cluster_frames_rejected_total{instance="replayed",reason="replay"}', values: 0+1x40 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="FiredrillFramesRejected",instance="bad"}', value: 1 }]
  - input_series:
      - { series: 'firedrill_cluster_duplicate_node_id_total{instance="bad"}', values: 0+1x40 }
      - { series: 'firedrill_cluster_duplicate_node_id_total{instance="recovered"}', values: 0 7x40 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="FiredrillDuplicateNodeId",instance="bad"}', value: 1 }]
  - input_series:
      - { series: 'firedrill_cluster_folds_blocked{instance="bad",peer="c"}', values: 1x40 }
      - { series: 'firedrill_cluster_folds_blocked{instance="recovered",peer="c"}', values: 1x5 0x35 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="FiredrillFoldsBlocked",instance="bad"}', value: 1 }]
  - input_series:
      - { series: 'firedrill_build_info{job="bad",instance="a",version="1"}', values: 1x70 }
      - { series: 'firedrill_build_info{job="bad",instance="b",version="2"}', values: 1x70 }
      - { series: 'firedrill_build_info{job="good",instance="a",version="2"}', values: 1x70 }
      - { series: 'firedrill_build_info{job="good",instance="b",version="2"}', values: 1x70 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples: [{ labels: '{alertname="FiredrillVersionsDiffer",job="bad"}', value: 1 }]
  - input_series:
      - { series: 'firedrill_issuance_standstill{instance="bad"}', values: 1x40 }
      - { series: 'firedrill_issuance_standstill{instance="recovered"}', values: 1x5 0x35 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="FiredrillIssuanceStandsStill",instance="bad"}', value: 1 }]
  - input_series:
      - { series: 'firedrill_issuance_missing_rows{instance="bad"}', values: 1x40 }
      - { series: 'firedrill_issuance_missing_rows{instance="recovered"}', values: 1x5 0x35 }
      - { series: 'firedrill_issuance_missing_rows{instance="catching-up"}', values: 9000-100x40 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="FiredrillRowsMissing",instance="bad"}', value: 1 }]
  - input_series:
      - { series: 'firedrill_issuance_writes_refused_total{instance="bad"}', values: 0+1x40 }
      - { series: 'firedrill_issuance_writes_refused_total{instance="recovered"}', values: 0 7x40 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="FiredrillRowsNotWritten",instance="bad"}', value: 1 }]
  - input_series:
      - { series: 'firedrill_issuance_rows_conflicting_total{instance="bad"}', values: 0+1x40 }
      - { series: 'firedrill_issuance_rows_conflicting_total{instance="recovered"}', values: 0 7x40 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="FiredrillRowsConflict",instance="bad"}', value: 1 }]
  - input_series:
      - { series: 'firedrill_issuance_settings_differ{instance="bad",key="rate"}', values: 1x40 }
      - { series: 'firedrill_issuance_settings_differ{instance="recovered",key="rate"}', values: 1x5 0x35 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="FiredrillIssuanceSettingsDiffer",instance="bad"}', value: 1 }]
  - input_series:
      - { series: 'firedrill_netting_store_up{instance="bad"}', values: 0x40 }
      - { series: 'firedrill_netting_store_up{instance="recovered"}', values: 0x5 1x35 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="FiredrillLedgerUnavailable",instance="bad"}', value: 1 }]
  - input_series:
      - { series: 'firedrill_netting_ledger_missing{instance="bad"}', values: 1x40 }
      - { series: 'firedrill_netting_ledger_missing{instance="recovered"}', values: 1x5 0x35 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="FiredrillLedgerMissing",instance="bad"}', value: 1 }]
  - input_series:
      - { series: 'firedrill_netting_frozen_accounts{instance="bad"}', values: 1x40 }
      - { series: 'firedrill_netting_frozen_accounts{instance="recovered"}', values: 1x5 0x35 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="FiredrillAccountsFrozen",instance="bad"}', value: 1 }]
  - input_series:
      - { series: 'firedrill_netting_altered_rows{instance="bad"}', values: 1x40 }
      - { series: 'firedrill_netting_altered_rows{instance="recovered"}', values: 1x5 0x35 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="FiredrillLedgerAltered",instance="bad"}', value: 1 }]
  - input_series:
      - { series: 'firedrill_netting_settles_failed_total{instance="bad",code="CHAIN.BROKEN"}', values: 0+1x40 }
      - { series: 'firedrill_netting_settles_failed_total{instance="recovered",code="CHAIN.BROKEN"}', values: 0 7x40 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="FiredrillSessionStuck",instance="bad"}', value: 1 }]
  - input_series:
      - { series: 'firedrill_netting_orphans_failed_total{instance="bad"}', values: 0+1x40 }
      - { series: 'firedrill_netting_orphans_failed_total{instance="recovered"}', values: 0 7x40 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="FiredrillOrphansNotSettled",instance="bad"}', value: 1 }]
  - input_series:
      - { series: 'firedrill_netting_orphans{instance="bad"}', values: 1x40 }
      - { series: 'firedrill_netting_orphans{instance="recovered"}', values: 1x5 0x35 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="FiredrillOrphans",instance="bad"}', value: 1 }]
  - input_series:
      - { series: 'firedrill_netting_archive_failing{instance="bad"}', values: 1x40 }
      - { series: 'firedrill_netting_archive_failing{instance="recovered"}', values: 1x5 0x35 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="FiredrillArchiveFailing",instance="bad"}', value: 1 }]
  - input_series:
      - { series: 'firedrill_store_fault{cause="ledger_behind",instance="bad"}', values: 1x40 }
      - { series: 'firedrill_store_fault{cause="ledger_behind",instance="recovered"}', values: 1x5 0x35 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="FiredrillStoreFault",instance="bad"}', value: 1 }]
  - input_series:
      - { series: 'firedrill_store_lost_transactions_total{instance="bad"}', values: _x30 3x10 }
      - { series: 'firedrill_store_lost_transactions_total{instance="recovered"}', values: 0x5 3x35 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="FiredrillTransactionsLost",instance="bad"}', value: 1 }]
  - input_series:
      - { series: 'firedrill_tls_files_invalid{instance="bad"}', values: 1x40 }
      - { series: 'firedrill_tls_files_invalid{instance="recovered"}', values: 1x5 0x35 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="FiredrillTlsFilesInvalid",instance="bad"}', value: 1 }]
  - input_series:
      - { series: 'firedrill_tls_expiry_timestamp_seconds{instance="bad"}', values: 86400x40 }
      - { series: 'firedrill_tls_expiry_timestamp_seconds{instance="recovered"}', values: 86400x5 8640000x35 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="FiredrillCertificateExpires",instance="bad"}', value: 1 }]
  - input_series:
      - { series: 'firedrill_netting_can_commit{instance="bad"}', values: 0x40 }
      - { series: 'firedrill_netting_store_up{instance="bad"}', values: 1x40 }
      - { series: 'firedrill_netting_can_commit{instance="recovered"}', values: 0x5 1x35 }
      - { series: 'firedrill_netting_can_commit{instance="evicted"}', values: 0x40 }
      - { series: 'firedrill_netting_takeover_evicted{instance="evicted"}', values: 1x40 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="FiredrillCannotCommit",instance="bad"}', value: 1 }]
  - input_series:
      - { series: 'firedrill_netting_takeover_unreachable{instance="bad"}', values: 1x40 }
      - { series: 'firedrill_netting_takeover_unreachable{instance="recovered"}', values: 1x5 0x35 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="FiredrillNodesSplit",instance="bad"}', value: 1 }]
  - input_series:
      - { series: 'firedrill_netting_forwards_total{instance="bad",outcome="not_sent"}', values: 0+50x40 }
      - { series: 'firedrill_netting_forwards_total{instance="bad",outcome="answered"}', values: 0+50x40 }
      - { series: 'firedrill_netting_forwards_total{instance="rare",outcome="unknown"}', values: 0+1x40 }
      - { series: 'firedrill_netting_forwards_total{instance="rare",outcome="answered"}', values: 0+1000x40 }
      - { series: 'firedrill_netting_forwards_total{instance="recovered",outcome="not_sent"}', values: 0 7x40 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="FiredrillForwardsFailing",instance="bad"}', value: 1 }]
  - input_series:
      - { series: 'firedrill_netting_calls_total{instance="bad",operation="transfer",outcome="STORE.UNAVAILABLE"}', values: 0+1x40 }
      - { series: 'firedrill_netting_calls_total{instance="bad",operation="balances",outcome="accepted"}', values: 0+1000x40 }
      - { series: 'firedrill_netting_calls_total{instance="rare",operation="transfer",outcome="STORE.UNAVAILABLE"}', values: 0+1x40 }
      - { series: 'firedrill_netting_calls_total{instance="rare",operation="transfer",outcome="accepted"}', values: 0+1000x40 }
      - { series: 'firedrill_netting_calls_total{instance="recovered",operation="transfer",outcome="STORE.UNAVAILABLE"}', values: 0 7x40 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="FiredrillCallsFailing",instance="bad"}', value: 1 }]
  - input_series:
      - { series: 'firedrill_netting_takeover_waiting_for{instance="bad"}', values: 1x40 }
      - { series: 'firedrill_netting_takeover_waiting_for{instance="recovered"}', values: 2x5 0x35 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="FiredrillTakeoverInactive",instance="bad"}', value: 1 }]
  - input_series:
      - { series: 'firedrill_tls_ca_expiry_timestamp_seconds{instance="bad"}', values: 86400x40 }
      - { series: 'firedrill_tls_ca_expiry_timestamp_seconds{instance="recovered"}', values: 86400x5 8640000x35 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="FiredrillCaExpires",instance="bad"}', value: 1 }]
  - input_series:
      - { series: 'firedrill_token_files_invalid{instance="bad"}', values: 1x40 }
      - { series: 'firedrill_token_files_invalid{instance="recovered"}', values: 1x5 0x35 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="FiredrillTokenFileInvalid",instance="bad"}', value: 1 }]
