# SPDX-License-Identifier: BSD-3-Clause
# Cases for `promtool test rules`. Most compare all alerts that fire, so no other rule may fire with them.
rule_files: [../../scripts/monitoring/alerts.yml]
evaluation_interval: 1m
tests:
  - name: a trouble that three nodes report is one alert for each cluster, until it ends
    interval: 1m
    input_series:
      - {series: 'caisson_build_info{cluster_id="a", node_id="1"}', values: 1x9}
      - {series: 'caisson_health_level{cluster_id="a", node_id="1"}', values: 0x9}
      - {series: 'caisson_trouble{cluster_id="a", node_id="1", cause="silent", replica="4"}', values: 1 1 1 stale}
      - {series: 'caisson_trouble{cluster_id="a", node_id="2", cause="silent", replica="4"}', values: 1 1 1 stale}
      - {series: 'caisson_trouble{cluster_id="a", node_id="3", cause="silent", replica="4"}', values: 1 1 1 stale}
      - {series: 'caisson_trouble{cluster_id="b", node_id="1", cause="silent", replica="4"}', values: 1x9}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 0m
        exp_samples: []
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="CaissonReplicaSilent", cause="silent", cluster_id="a", replica="4"}', value: 1}
          - {labels: '{alertname="CaissonReplicaSilent", cause="silent", cluster_id="b", replica="4"}', value: 1}
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="CaissonReplicaSilent", cause="silent", cluster_id="b", replica="4"}', value: 1}
    alert_rule_test:
      - alertname: CaissonReplicaSilent
        eval_time: 3m
        exp_alerts:
          - exp_labels: {cause: silent, cluster_id: b, replica: 4, severity: warning}
            exp_annotations:
              summary: Replica 4 does not answer
              description: Its node is down, frozen or out of reach, so its logs survive one failure less.
              runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#a-replica-does-not-answer

  - name: a log has no leader only if no node of its own cluster knows one
    interval: 1m
    input_series:
      - {series: 'caisson_build_info{cluster_id="a", node_id="1"}', values: 1x9}
      - {series: 'caisson_health_level{cluster_id="a", node_id="1"}', values: 0x9}
      - {series: 'caisson_trouble{cluster_id="a", node_id="1", cause="no_leader", log="main"}', values: 1x9}
      - {series: 'caisson_log_takes_appends{cluster_id="a", node_id="1", log="main"}', values: 0x9}
      - {series: 'caisson_log_takes_appends{cluster_id="a", node_id="2", log="main"}', values: 1 1 1 0 0 0}
      - {series: 'caisson_log_takes_appends{cluster_id="b", node_id="1", log="main"}', values: 1x9}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples: []
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="CaissonNoLeader", cause="no_leader", cluster_id="a", log="main"}', value: 1}

  - name: a node that is cut off is not believed while the others take appends
    interval: 1m
    input_series:
      - {series: 'caisson_build_info{cluster_id="a", node_id="1"}', values: 1x9}
      - {series: 'caisson_health_level{cluster_id="a", node_id="1"}', values: 0x9}
      - {series: 'caisson_trouble{cluster_id="a", node_id="1", cause="silent", replica="2"}', values: 1x9}
      - {series: 'caisson_trouble{cluster_id="a", node_id="2", cause="silent", replica="1"}', values: 1x9}
      - {series: 'caisson_log_takes_appends{cluster_id="a", node_id="1", log="main"}', values: 0x9}
      - {series: 'caisson_log_takes_appends{cluster_id="a", node_id="2", log="main"}', values: 1x9}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="CaissonReplicaSilent", cause="silent", cluster_id="a", replica="1"}', value: 1}

  - name: silence is not health
    interval: 1m
    input_series:
      - {series: 'up{job="other", instance="x"}', values: 0x9}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="CaissonNoMetrics"}', value: 1}

  - name: a node that is not scraped is found by its job, or by its earlier metrics
    interval: 1m
    input_series:
      - {series: 'caisson_build_info{cluster_id="a", node_id="1"}', values: 1x9}
      - {series: 'caisson_health_level{cluster_id="a", node_id="1"}', values: 0x9}
      - {series: 'up{job="caisson", instance="never"}', values: 0x9}
      - {series: 'up{job="pods", instance="lost"}', values: 1 0x8}
      - {series: 'up{job="pods", instance="foreign"}', values: 0x9}
      - {series: 'caisson_build_info{cluster_id="a", node_id="2", job="pods", instance="lost"}', values: 1 stale}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="CaissonNodeNotScraped", instance="never", job="caisson"}', value: 1}
          - {labels: '{alertname="CaissonNodeNotScraped", instance="lost", job="pods"}', value: 1}

  - name: a cluster that falls silent is not hidden by another one
    interval: 1m
    input_series:
      - {series: 'caisson_build_info{cluster_id="a", node_id="1"}', values: 1x9}
      - {series: 'caisson_health_level{cluster_id="a", node_id="1"}', values: 0x9}
      - {series: 'caisson_build_info{cluster_id="b", node_id="1"}', values: 1 1 stale}
      - {series: 'caisson_health_level{cluster_id="b", node_id="1"}', values: 1 1 stale}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples: []
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="CaissonClusterNotJudged", cluster_id="b"}', value: 1}

  - name: cluster a is beyond the limit of each early warning, and cluster b within it
    interval: 1m
    input_series:
      - {series: 'caisson_build_info{cluster_id="a", node_id="1"}', values: 1x40}
      - {series: 'caisson_health_level{cluster_id="a", node_id="1"}', values: 0x40}
      - {series: 'caisson_live{cluster_id="a", node_id="1"}', values: 0x40}
      - {series: 'caisson_ring_size_bytes{cluster_id="a", node_id="1", log="main"}', values: 1000x40}
      - {series: 'caisson_ring_room_bytes{cluster_id="a", node_id="1", log="main"}', values: 150x40}
      - {series: 'caisson_archive_free_bytes{cluster_id="a", node_id="1", log="main"}', values: 3000-10x40}
      - {series: 'caisson_certificate_remaining_seconds{cluster_id="a", node_id="1"}', values: 2500000x40}
      - {series: 'caisson_elections_won_total{cluster_id="a", node_id="1", log="main"}', values: 0+1x40}
      - {series: 'caisson_flush_duration_seconds_bucket{cluster_id="a", node_id="1", log="main", medium="disk", le="0.5"}', values: 0+95x40}
      - {series: 'caisson_flush_duration_seconds_bucket{cluster_id="a", node_id="1", log="main", medium="disk", le="1"}', values: 0+100x40}
      - {series: 'caisson_flush_duration_seconds_bucket{cluster_id="a", node_id="1", log="main", medium="disk", le="+Inf"}', values: 0+100x40}
      - {series: 'caisson_flush_open_seconds{cluster_id="a", node_id="1", log="main", medium="disk"}', values: 6x40}
      - {series: 'caisson_orphan_records{cluster_id="a", node_id="1", log="main"}', values: 1x40}
      - {series: 'caisson_live{cluster_id="b", node_id="1"}', values: 1x40}
      - {series: 'caisson_ring_size_bytes{cluster_id="b", node_id="1", log="main"}', values: 1000x40}
      - {series: 'caisson_ring_room_bytes{cluster_id="b", node_id="1", log="main"}', values: 450x40}
      - {series: 'caisson_archive_free_bytes{cluster_id="b", node_id="1", log="main"}', values: 9000-10x40}
      - {series: 'caisson_certificate_remaining_seconds{cluster_id="b", node_id="1"}', values: 2700000x40}
      - {series: 'caisson_elections_won_total{cluster_id="b", node_id="1", log="main"}', values: 0x30 7x10}
      - {series: 'caisson_flush_duration_seconds_bucket{cluster_id="b", node_id="1", log="main", medium="disk", le="0.5"}', values: 0+100x40}
      - {series: 'caisson_flush_duration_seconds_bucket{cluster_id="b", node_id="1", log="main", medium="disk", le="1"}', values: 0+100x40}
      - {series: 'caisson_flush_duration_seconds_bucket{cluster_id="b", node_id="1", log="main", medium="disk", le="+Inf"}', values: 0+100x40}
      - {series: 'caisson_flush_open_seconds{cluster_id="b", node_id="1", log="main", medium="disk"}', values: 1x40}
      - {series: 'caisson_orphan_records{cluster_id="b", node_id="1", log="main"}', values: 0x40}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="CaissonPollerHangs", cluster_id="a", node_id="1"}', value: 1}
          - {labels: '{alertname="CaissonRingFillsUp", cluster_id="a", log="main"}', value: 1}
          - {labels: '{alertname="CaissonArchiveDiskFillsUp", cluster_id="a", log="main", node_id="1"}', value: 1}
          - {labels: '{alertname="CaissonCertificateEndsSoon", cluster_id="a", node_id="1"}', value: 1}
          - {labels: '{alertname="CaissonElectionsFrequent", cluster_id="a", log="main"}', value: 1}
          - {labels: '{alertname="CaissonFlushesSlow", cluster_id="a", log="main", node_id="1", medium="disk"}', value: 1}
          - {labels: '{alertname="CaissonFlushHangs", cluster_id="a", log="main", node_id="1", medium="disk"}', value: 1}
          - {labels: '{alertname="CaissonOrphansWait", cluster_id="a", log="main", node_id="1"}', value: 1}

  - name: a mirror is silent only if no node has a fresh report of it
    interval: 1m
    input_series:
      - {series: 'caisson_build_info{cluster_id="a", node_id="1"}', values: 1x9}
      - {series: 'caisson_health_level{cluster_id="a", node_id="1"}', values: 0x9}
      - {series: 'caisson_mirror_report_age_seconds{cluster_id="a", node_id="1", log="l", mirror="moved"}', values: 0+60x9}
      - {series: 'caisson_mirror_report_age_seconds{cluster_id="a", node_id="2", log="l", mirror="moved"}', values: 1x9}
      - {series: 'caisson_mirror_report_age_seconds{cluster_id="a", node_id="1", log="l", mirror="dead"}', values: 0+60x9}
      - {series: 'caisson_mirror_following{cluster_id="a", log="l", mirror="moved"}', values: 1 0 1x7}
      - {series: 'caisson_mirror_following{cluster_id="a", log="l", mirror="lost"}', values: 0x9}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="CaissonMirrorSilent", cluster_id="a", log="l", mirror="dead"}', value: 1}
          - {labels: '{alertname="CaissonMirrorDoesNotFollow", cluster_id="a", log="l", mirror="lost"}', value: 1}
