# SPDX-License-Identifier: BSD-3-Clause
# Alert rules for Prometheus; docs/operate/monitoring.md explains them. Each link leads to the runbook of the package caisson.
#
# Every node reports each trouble of its cluster. The rules therefore drop the labels of the reporting node, so that one
# trouble is one alert. They keep cluster_id, so that clusters stay apart.
groups:
  # The judgement of the nodes. There is one rule for each case of the runbook.
  - name: caisson-troubles
    rules:
      # A node that is cut off knows no leader, although the others may have one.
      - alert: CaissonNoLeader
        expr: |
          max by (cluster_id, cause, log, replica) (caisson_trouble{cause="no_leader"})
            unless on (cluster_id, log) caisson_log_takes_appends == 1
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "Log {{ $labels.log }} has no leader"
          description: "The log takes no appends until enough voters elect a leader. Bring the missing voters back."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#a-log-has-no-leader

      - alert: CaissonNoCommit
        expr: max by (cluster_id, cause, log, replica) (caisson_trouble{cause="no_commit"})
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "Log {{ $labels.log }} commits nothing"
          description: "A replica leads, but appends wait. caisson status says why."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#a-log-commits-nothing

      - alert: CaissonRingFull
        expr: max by (cluster_id, cause, log, replica) (caisson_trouble{cause="ring_full"})
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "The ring of log {{ $labels.log }} is full"
          description: "Appends wait for room. caisson status names the holder of the trim."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#the-ring-is-full

      - alert: CaissonStandbyAtBound
        expr: max by (cluster_id, cause, log, replica) (caisson_trouble{cause="standby_at_bound"})
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "Standby {{ $labels.replica }} stops the appends of log {{ $labels.log }}"
          description: "The standby is at the bound of its lag. Start it, or remove it."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#a-standby-stops-the-appends

      # A node that is cut off takes all others for silent. It is not believed while these take appends.
      - alert: CaissonReplicaSilent
        expr: |
          max by (cluster_id, cause, log, replica) (caisson_trouble{cause="silent"} unless on (cluster_id, node_id)
            (caisson_log_takes_appends == 0 and on (cluster_id, log) caisson_log_takes_appends == 1))
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Replica {{ $labels.replica }} does not answer"
          description: "Its node is down, frozen or out of reach, so its logs survive one failure less."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#a-replica-does-not-answer

      - alert: CaissonNetworkFails
        expr: max by (cluster_id, cause, log, replica) (caisson_trouble{cause=~"cut_off|control_link|data_path|small_mtu|adapter|stuck"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A network of replica {{ $labels.replica }} fails ({{ $labels.cause }})"
          description: "Entries or control messages do not arrive. caisson status names the way that fails."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#a-network-fails

      - alert: CaissonSettingsDiffer
        expr: max by (cluster_id, cause, log, replica) (caisson_trouble{cause="settings_differ"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The settings of replica {{ $labels.replica }} differ"
          description: "A setting that has to be equal on all nodes differs. caisson status names the key."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#the-settings-of-nodes-differ

      - alert: CaissonDuplicateIdentity
        expr: max by (cluster_id, cause, log, replica) (caisson_trouble{cause=~"duplicate_identity|duplicate_address"})
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "Two nodes claim to be replica {{ $labels.replica }}, or have its address ({{ $labels.cause }})"
          description: "Stop the node that is a copy, or correct its configuration."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#two-nodes-have-one-identity

      - alert: CaissonCertificateEnds
        expr: max by (cluster_id, cause, log, replica) (caisson_trouble{cause="certificate"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A certificate of replica {{ $labels.replica }} ends within a week, or has ended"
          description: "After its end, new connections are refused. Renew it with caisson cert renew."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#certificates-end

      - alert: CaissonCatalogueTrouble
        expr: max by (cluster_id, cause, log, replica) (caisson_trouble{cause="catalogue"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Replica {{ $labels.replica }} cannot follow or change the catalogue"
          description: "The logs go on. caisson status has the reason and the cure."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#the-catalogue-has-trouble

      - alert: CaissonClientsFull
        expr: max by (cluster_id, cause, log, replica) (caisson_trouble{cause="clients_full"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Replica {{ $labels.replica }} takes no more clients"
          description: "Raise server.clients_max and the limit on open files, or end some clients."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#a-node-takes-no-more-clients

      - alert: CaissonReplicaBehind
        expr: max by (cluster_id, cause, log, replica) (caisson_trouble{cause=~"behind|away|state"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Replica {{ $labels.replica }} is not in step with log {{ $labels.log }} ({{ $labels.cause }})"
          description: "The log has one copy less until the replica has caught up."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#a-replica-is-behind

      - alert: CaissonLogHasFewVoters
        expr: max by (cluster_id, cause, log) (caisson_trouble{cause="few_voters"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Log {{ $labels.log }} has fewer voters than it is meant to have"
          description: "It survives fewer failures than before. Add a voter."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#a-log-has-too-few-voters

      - alert: CaissonReplicaSlow
        expr: max by (cluster_id, cause, log, replica) (caisson_trouble{cause=~"slow|demoted"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Replica {{ $labels.replica }} is too slow for log {{ $labels.log }} ({{ $labels.cause }})"
          description: "Look at its disk, its core, and the other programs on its machine."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#a-replica-is-slow

      - alert: CaissonRegionLost
        expr: max by (cluster_id, cause, log, replica) (caisson_trouble{cause="not_admitted"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Replica {{ $labels.replica }} has a new region for log {{ $labels.log }}"
          description: "The replica takes no entries until an operator admits the region."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#a-replica-has-lost-its-region

      - alert: CaissonDiskFailed
        expr: max by (cluster_id, cause, log, replica) (caisson_trouble{cause="disk"})
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "The disk of replica {{ $labels.replica }} has failed for log {{ $labels.log }}"
          description: "The replica takes part in nothing. Look after the disk, and start the node again."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#a-disk-has-failed

      - alert: CaissonReplicaPoisoned
        expr: max by (cluster_id, cause, log, replica) (caisson_trouble{cause="poisoned"})
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "Replica {{ $labels.replica }} has lost memory of log {{ $labels.log }}"
          description: "A page of its region cannot be read. Replace the region by an empty one."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#a-replica-is-poisoned

      - alert: CaissonRegionDeleted
        expr: max by (cluster_id, cause, log, replica) (caisson_trouble{cause="deleted"})
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "The file of replica {{ $labels.replica }} for log {{ $labels.log }} was deleted"
          description: "Its entries end with its process. Read the runbook before you stop any node."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#a-regions-file-is-deleted-while-its-replica-runs

      - alert: CaissonReplicaWentBack
        expr: max by (cluster_id, cause, log, replica) (caisson_trouble{cause="amnesia"})
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "Replica {{ $labels.replica }} has an older copy of log {{ $labels.log }}"
          description: "Its region went back in time, so the replica takes part in nothing."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#a-replicas-data-were-put-back-from-an-older-copy

      - alert: CaissonEntriesDiverged
        expr: max by (cluster_id, cause, log, replica) (caisson_trouble{cause="diverged"})
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "Only replica {{ $labels.replica }} has some acknowledged entries of log {{ $labels.log }}"
          description: "The log goes on without them. Save them before the replica comes back empty."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#acknowledged-entries-are-on-one-replica-only

      - alert: CaissonReplicaGivenUp
        expr: max by (cluster_id, cause, log, replica) (caisson_trouble{cause=~"given_up|two_leaders"})
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "Log {{ $labels.log }} has gone on without replica {{ $labels.replica }}"
          description: "Stop the node, and keep the entries that only it holds with caisson member readmit."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#the-old-primary-returns

      - alert: CaissonLogFoundedTwice
        expr: max by (cluster_id, cause, log, replica) (caisson_trouble{cause="founded_twice"})
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "Log {{ $labels.log }} was founded again without replica {{ $labels.replica }}"
          description: "Keep the data of this replica, which holds the earlier entries."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#a-log-was-founded-twice

      - alert: CaissonApplicationTrouble
        expr: max by (cluster_id, cause, log, replica) (caisson_trouble{cause=~"apply|snapshot"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The application of replica {{ $labels.replica }} has trouble with log {{ $labels.log }} ({{ $labels.cause }})"
          description: "caisson status shows its error. The log is not trimmed meanwhile."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#an-application-has-trouble

      - alert: CaissonSalvageFull
        expr: max by (cluster_id, cause, log, replica) (caisson_trouble{cause="salvage_full"})
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "The salvage area of replica {{ $labels.replica }} for log {{ $labels.log }} is full"
          description: "The replica follows no leader until its orphans are resubmitted or discarded."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#orphans

      - alert: CaissonReplicaDamaged
        expr: max by (cluster_id, cause, log, replica) (caisson_trouble{cause="damaged"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Replica {{ $labels.replica }} lacks acknowledged entries of log {{ $labels.log }}"
          description: "The replica has no vote until a leader has repaired it."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#a-replica-is-damaged

      - alert: CaissonEntryCorrupt
        expr: max by (cluster_id, cause, log, replica) (caisson_trouble{cause="corrupt"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Replica {{ $labels.replica }} has a corrupt entry of log {{ $labels.log }}"
          description: "No peer has repaired it yet. Start the other replicas, and look after the memory."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#entries-are-corrupt

      - alert: CaissonArchiveTrouble
        expr: max by (cluster_id, cause, log, replica) (caisson_trouble{cause=~"archive|archive_space|retention|retention_differs|fetching"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The archive or the retention of replica {{ $labels.replica }} for log {{ $labels.log }} has trouble ({{ $labels.cause }})"
          description: "If that lasts, the rings fill, and appends wait. caisson status says what is wrong."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#an-archive-has-trouble

  # A node without metrics reports no trouble.
  - name: caisson-silence
    rules:
      # The name of the job finds a node that has never answered.
      - alert: CaissonNodeNotScraped
        expr: |
          up{job=~".*caisson.*"} == 0
            or (up == 0 and on (job, instance) last_over_time(caisson_build_info[1d]))
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The node at {{ $labels.instance }} gives no metrics"
          description: "The node is down, or Prometheus does not reach its port."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#a-node-gives-no-metrics

      - alert: CaissonNoMetrics
        expr: absent(caisson_build_info)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node of caisson gives metrics"
          description: "No other alert can fire. Check the nodes, and the targets of Prometheus."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#a-node-gives-no-metrics

      - alert: CaissonClusterNotJudged
        expr: |
          group by (cluster_id) (last_over_time(caisson_build_info[1d]))
            unless on (cluster_id) caisson_health_level
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node of cluster {{ $labels.cluster_id }} reports its health"
          description: "All of its nodes are down, still starting, or out of the reach of Prometheus."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#a-node-gives-no-metrics

      - alert: CaissonPollerHangs
        expr: min by (cluster_id, node_id) (caisson_live) == 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "A poller of replica {{ $labels.node_id }} hangs"
          description: "The node runs, but takes part in nothing. Restart it."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#a-poller-hangs

  # These come before a trouble. Fit their limits to your load.
  - name: caisson-early-warnings
    rules:
      # With archives, the leader trims a ring that is half full.
      - alert: CaissonRingFillsUp
        expr: max by (cluster_id, log) (1 - caisson_ring_room_bytes / caisson_ring_size_bytes) > 0.8
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The ring of log {{ $labels.log }} is {{ $value | humanizePercentage }} full"
          description: "Appends wait once it is full. caisson_trim_held_entries names the holder of the trim."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#the-ring-is-full

      - alert: CaissonArchiveDiskFillsUp
        expr: min by (cluster_id, node_id, log) (predict_linear(caisson_archive_free_bytes[1h], 6 * 3600)) < 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The archive disk of replica {{ $labels.node_id }} for log {{ $labels.log }} will be full within six hours"
          description: "Free some space, trim the log, or set a retention."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#an-archive-has-trouble

      - alert: CaissonCertificateEndsSoon
        expr: min by (cluster_id, node_id) (caisson_certificate_remaining_seconds) < 30 * 86400
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A certificate of replica {{ $labels.node_id }} ends within 30 days"
          description: "Renew it with caisson cert renew."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#certificates-end

      # A rolling restart of seven voters takes seven elections at most.
      - alert: CaissonElectionsFrequent
        expr: sum by (cluster_id, log) (increase(caisson_elections_won_total[15m])) > 8
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The leader of log {{ $labels.log }} changes often"
          description: "Each election pauses the appends. Look for stalled nodes and for lost packets."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#elections-are-frequent

      - alert: CaissonFlushesSlow
        expr: |
          histogram_quantile(0.99,
            sum by (cluster_id, node_id, log, medium, le) (rate(caisson_flush_duration_seconds_bucket[5m]))) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The flushes of replica {{ $labels.node_id }} for log {{ $labels.log }} are slow ({{ $labels.medium }})"
          description: "One flush in a hundred takes more than half a second. Look at the disk, and at its other users."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#a-replica-is-slow

      - alert: CaissonFlushHangs
        expr: max by (cluster_id, node_id, log, medium) (caisson_flush_open_seconds) > 5
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "A flush of replica {{ $labels.node_id }} for log {{ $labels.log }} does not end ({{ $labels.medium }})"
          description: "Look at the disk. The replica goes on by itself once the disk answers."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#a-disk-has-failed

      - alert: CaissonOrphansWait
        expr: max by (cluster_id, node_id, log) (caisson_orphan_records) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Replica {{ $labels.node_id }} keeps orphans of log {{ $labels.log }}"
          description: "Look at them with caisson salvage list, and then resubmit or discard them."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#orphans

  - name: caisson-mirrors
    rules:
      - alert: CaissonMirrorDoesNotFollow
        expr: caisson_mirror_following == 0 or caisson_mirror_fault == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Mirror {{ $labels.mirror }} does not keep up with log {{ $labels.log }}"
          description: "Its readers get no new entries, or its archive takes none. Run caisson mirror status."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#a-mirror-has-trouble

      - alert: CaissonMirrorSilent
        expr: min by (cluster_id, mirror, log) (caisson_mirror_report_age_seconds) > 120
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "Mirror {{ $labels.mirror }} reports nothing of log {{ $labels.log }}"
          description: "It has ended, or has no source. The members forget it after ten minutes."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#a-mirror-has-trouble

      - alert: CaissonMirrorSkips
        expr: increase(caisson_mirror_skipped_entries_total[15m]) > 0
        for: 0s
        labels: {severity: warning}
        annotations:
          summary: "Mirror {{ $labels.mirror }} has skipped entries of log {{ $labels.log }}"
          description: "No source had them any more. Give the members an archive, or the sources larger rings."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#a-mirror-has-trouble

      - alert: CaissonMirrorCertificateEnds
        expr: caisson_mirror_certificate_remaining_seconds < 30 * 86400
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The certificate of mirror {{ $labels.mirror }} ends within 30 days"
          description: "Renew it with caisson cert renew."
          runbook_url: file:///usr/share/doc/caisson/docs/operate/runbook.md#certificates-end
