# promtool test rules alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: a node is lost, and its partitions lack a replica
    interval: 1m
    input_series:
      - {series: 'up{job="balsa", instance="a"}', values: 0x30}
      - {series: 'up{job="balsa", instance="b"}', values: 1x30}
      - {series: 'balsa_partitions_under_replicated{job="balsa", instance="b"}', values: 3x30}
      - {series: 'balsa_partitions_under_replicated{job="balsa", instance="c"}', values: 2x30}
      - {series: 'balsa_partitions_leaderless{job="balsa", instance="b"}', values: 0x30}
    alert_rule_test:
      - eval_time: 5m
        alertname: BalsaNodeDown
        exp_alerts:
          - exp_labels: {severity: critical, job: balsa, instance: a}
            exp_annotations: {summary: "a does not answer."}
      - {eval_time: 5m, alertname: BalsaPartitionsUnderReplicated, exp_alerts: []}
      - eval_time: 15m
        alertname: BalsaPartitionsUnderReplicated
        exp_alerts:
          - exp_labels: {severity: warning, job: balsa}
            exp_annotations: {summary: "5 partitions lack a replica. Another failure may stop them."}
      - {eval_time: 15m, alertname: BalsaPartitionsWithoutLeader, exp_alerts: []}

  - name: all nodes report the same partitions without a leader
    interval: 1m
    input_series:
      - {series: 'balsa_partitions_leaderless{job="balsa", instance="a"}', values: 4x5}
      - {series: 'balsa_partitions_leaderless{job="balsa", instance="b"}', values: 4x5}
    alert_rule_test:
      - eval_time: 3m
        alertname: BalsaPartitionsWithoutLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: balsa}
            exp_annotations: {summary: "4 partitions can be neither written nor read: a majority of their replicas is missing."}

  - name: one node is cut off, and the others lead its partitions
    interval: 1m
    input_series:
      - {series: 'balsa_partitions_leaderless{job="balsa", instance="a"}', values: 4x5}
      - {series: 'balsa_isolated{job="balsa", instance="a"}', values: 1x5}
      - {series: 'balsa_partitions_leaderless{job="balsa", instance="b"}', values: 0x5}
      - {series: 'balsa_isolated{job="balsa", instance="b"}', values: 0x5}
    alert_rule_test:
      - {eval_time: 3m, alertname: BalsaPartitionsWithoutLeader, exp_alerts: []}
      - eval_time: 3m
        alertname: BalsaNodeIsolated
        exp_alerts:
          - exp_labels: {severity: critical, job: balsa, instance: a}
            exp_annotations: {summary: "a has no contact with a majority of its cluster, or with the controller."}

  - name: one group falls behind, another catches up
    interval: 1m
    input_series:
      - {series: 'balsa_group_lag_records{job="balsa", instance="a", group="slow", topic="t"}', values: 20000+100x40}
      - {series: 'balsa_group_lag_records{job="balsa", instance="a", group="quick", topic="t"}', values: 90000-1000x40}
    alert_rule_test:
      - eval_time: 30m
        alertname: BalsaGroupFallsBehind
        exp_alerts:
          - exp_labels: {severity: warning, job: balsa, group: slow, topic: t}
            exp_annotations: {summary: "Group slow is 23000 records behind in t, and falls further behind."}

  - name: a queue stands still, and the disk fills up
    interval: 1m
    input_series:
      - {series: 'balsa_queue_oldest_message_timestamp_seconds{job="balsa", instance="a", group="jobs", topic="jobs"}', values: 0x120}
      - {series: 'balsa_dead_letters{job="balsa", instance="a", topic="jobs.dead"}', values: 2x120}
      - {series: 'balsa_amqp_messages_total{job="balsa", instance="a", event="dormant"}', values: 0x65 1x55}
      - {series: 'balsa_disk_full_in_seconds{job="balsa", instance="a"}', values: 86400x120}
      - {series: 'balsa_disk_free_bytes{job="balsa", instance="a"}', values: 1000x119 0}
    alert_rule_test:
      - {eval_time: 60m, alertname: BalsaOldMessages, exp_alerts: []}
      - eval_time: 70m
        alertname: BalsaOldMessages
        exp_alerts:
          - exp_labels: {severity: warning, job: balsa, group: jobs, topic: jobs}
            exp_annotations: {summary: "The oldest message in jobs has waited for 1h 10m 0s."}
      - eval_time: 70m
        alertname: BalsaDeadLetters
        exp_alerts:
          - exp_labels: {severity: warning, job: balsa, topic: jobs.dead}
            exp_annotations: {summary: "jobs.dead has 2 dead letters."}
      - {eval_time: 60m, alertname: BalsaDormantBinding, exp_alerts: []}
      - eval_time: 70m
        alertname: BalsaDormantBinding
        exp_alerts:
          - exp_labels: {severity: warning, job: balsa}
            exp_annotations:
              summary: "Messages miss a queue, because the owner of its binding lacks a right. Run balsa doctor."
      - eval_time: 70m
        alertname: BalsaDiskFillsUp
        exp_alerts:
          - exp_labels: {severity: warning, job: balsa, instance: a}
            exp_annotations: {summary: "The disk of a will be full in 1d 0h 0m 0s."}
      - {eval_time: 70m, alertname: BalsaDiskFull, exp_alerts: []}
      - eval_time: 120m
        alertname: BalsaDiskFull
        exp_alerts:
          - exp_labels: {severity: critical, job: balsa, instance: a}
            exp_annotations: {summary: "The disk of a is full, and producers are refused."}

  - name: the store is away, and one failed read is soon forgotten
    interval: 1m
    input_series:
      - {series: 'balsa_archive_failing{job="balsa", instance="a", activity="backup"}', values: 1x20}
      - {series: 'balsa_archive_failing{job="balsa", instance="b", activity="read"}', values: 1x5 0x14}
      - {series: 'balsa_backup_lag_seconds{job="balsa", instance="a"}', values: 0+60x20}
      - {series: 'balsa_backup_lag_seconds{job="balsa", instance="b"}', values: 8x20}
    alert_rule_test:
      - {eval_time: 5m, alertname: BalsaArchiveFailing, exp_alerts: []}
      - {eval_time: 5m, alertname: BalsaBackupBehind, exp_alerts: []}
      - eval_time: 10m
        alertname: BalsaArchiveFailing
        exp_alerts:
          - exp_labels: {severity: warning, job: balsa, instance: a, activity: backup}
            exp_annotations: {summary: "The archive's activity backup fails on a. balsa cluster status names the cause."}
      - eval_time: 10m
        alertname: BalsaBackupBehind
        exp_alerts:
          - exp_labels: {severity: warning, job: balsa, instance: a}
            exp_annotations: {summary: "The backup of a is 10m 0s behind."}

  - name: one node is a copy, and the store of another has lost objects
    interval: 1m
    input_series:
      - {series: 'balsa_archive_fenced{job="balsa", instance="a"}', values: 0 1x5}
      - {series: 'balsa_backup_lost_objects{job="balsa", instance="b"}', values: 0 3x5}
    alert_rule_test:
      - {eval_time: 0m, alertname: BalsaArchiveFenced, exp_alerts: []}
      - {eval_time: 0m, alertname: BalsaBackupLostObjects, exp_alerts: []}
      - eval_time: 1m
        alertname: BalsaArchiveFenced
        exp_alerts:
          - exp_labels: {severity: critical, job: balsa, instance: a}
            exp_annotations: {summary: "a runs from a copy of a data directory, and writes nothing to the archive."}
      - eval_time: 1m
        alertname: BalsaBackupLostObjects
        exp_alerts:
          - exp_labels: {severity: warning, job: balsa, instance: b}
            exp_annotations: {summary: "The store has lost 3 objects of the backup. balsa cluster status names the times."}

  - name: one schedule does not send, and another only has a replica that is behind
    interval: 1m
    input_series:
      - {series: 'balsa_schedule_next_tick_timestamp_seconds{job="balsa", instance="a", topic="jobs", schedule="stuck"}', values: 60x20}
      - {series: 'balsa_schedule_next_tick_timestamp_seconds{job="balsa", instance="a", topic="jobs", schedule="fine"}', values: 60x20}
      - {series: 'balsa_schedule_next_tick_timestamp_seconds{job="balsa", instance="b", topic="jobs", schedule="fine"}', values: 60+60x20}
    alert_rule_test:
      - {eval_time: 5m, alertname: BalsaScheduleOverdue, exp_alerts: []}
      - eval_time: 10m
        alertname: BalsaScheduleOverdue
        exp_alerts:
          - exp_labels: {severity: warning, job: balsa, topic: jobs, schedule: stuck}
            exp_annotations: {summary: "Schedule stuck of jobs is 9m 0s late."}

  - name: a disk turns read-only, and a certificate is not renewed
    interval: 1m
    input_series:
      - {series: 'balsa_disk_unhealthy{instance="a", condition="read_only"}', values: 1x20}
      - {series: 'balsa_isolated{instance="a"}', values: 1x20}
      - {series: 'balsa_certificate_renew_by_timestamp_seconds{instance="a", file="a.pem"}', values: 600x20}
    alert_rule_test:
      - {eval_time: 5m, alertname: BalsaNodeIsolated, exp_alerts: []}
      - eval_time: 5m
        alertname: BalsaDiskUnhealthy
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, condition: read_only}
            exp_annotations: {summary: "The disk of a is unhealthy: read_only."}
      - {eval_time: 5m, alertname: BalsaCertificateExpires, exp_alerts: []}
      - eval_time: 15m
        alertname: BalsaCertificateExpires
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, file: a.pem}
            exp_annotations: {summary: "The certificate a.pem of a expires soon, or has expired."}
