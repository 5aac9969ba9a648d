# Alerts for a balsa cluster, for Prometheus' rule_files. docs/operations.md says what to do about each.
# The scrape job must be called balsa.
groups:
  - name: balsa
    rules:
      - alert: BalsaNodeDown
        expr: up{job="balsa"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer."
      - alert: BalsaNodeIsolated
        expr: balsa_isolated == 1 unless on (instance) balsa_disk_unhealthy{condition!~"full|slow|damaged.*"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no contact with a majority of its cluster, or with the controller."
      - alert: BalsaPartitionsWithoutLeader
        # An isolated node knows no leaders, although the others may have them.
        expr: >-
          (max by (job) (balsa_partitions_leaderless unless balsa_isolated == 1)
            or max by (job) (balsa_partitions_leaderless)) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions can be neither written nor read: a majority of their replicas is missing."
      - alert: BalsaPartitionsUnderReplicated
        expr: sum by (job) (balsa_partitions_under_replicated) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions lack a replica. Another failure may stop them."
      - alert: BalsaReplicasOutOfService
        expr: balsa_replicas_out_of_service > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} replicas on {{ $labels.instance }} do not work. Its log has the reason."
      - alert: BalsaDiskUnhealthy
        expr: balsa_disk_unhealthy{condition!="full"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is unhealthy: {{ $labels.condition }}."
      - alert: BalsaCertificateExpires
        expr: balsa_certificate_renew_by_timestamp_seconds < time()
        labels: {severity: warning}
        annotations:
          summary: "The certificate {{ $labels.file }} of {{ $labels.instance }} expires soon, or has expired."
      - alert: BalsaDiskFull
        expr: balsa_disk_free_bytes == 0
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full, and producers are refused."
      - alert: BalsaDiskFillsUp
        expr: balsa_disk_full_in_seconds < 2 * 86400
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full in {{ $value | humanizeDuration }}."
      - alert: BalsaSlowDisk
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(balsa_fsync_duration_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "One fsync in a hundred on {{ $labels.instance }} takes longer than {{ $value | humanizeDuration }}."
      - alert: BalsaGroupFallsBehind
        expr: >-
          sum by (job, group, topic) (balsa_group_lag_records) > 10000
          and sum by (job, group, topic) (deriv(balsa_group_lag_records[15m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} is {{ $value }} records behind in {{ $labels.topic }}, and falls further behind."
      - alert: BalsaOldMessages
        expr: time() - min by (job, group, topic) (balsa_queue_oldest_message_timestamp_seconds) > 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The oldest message in {{ $labels.topic }} has waited for {{ $value | humanizeDuration }}."
      - alert: BalsaDeadLetters
        expr: sum by (job, topic) (balsa_dead_letters) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.topic }} has {{ $value }} dead letters."
      - alert: BalsaDormantBinding
        expr: sum by (job) (increase(balsa_amqp_messages_total{event="dormant"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Messages miss a queue, because the owner of its binding lacks a right. Run balsa doctor."
      - alert: BalsaScheduleOverdue
        expr: time() - max by (job, topic, schedule) (balsa_schedule_next_tick_timestamp_seconds) > 180
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Schedule {{ $labels.schedule }} of {{ $labels.topic }} is {{ $value | humanizeDuration }} late."
      - alert: BalsaArchiveFailing
        expr: balsa_archive_failing > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The archive's activity {{ $labels.activity }} fails on {{ $labels.instance }}. balsa cluster status names the cause."
      - alert: BalsaArchiveFenced
        expr: balsa_archive_fenced > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} runs from a copy of a data directory, and writes nothing to the archive."
      - alert: BalsaBackupLostObjects
        expr: balsa_backup_lost_objects > 0
        labels: {severity: warning}
        annotations:
          summary: "The store has lost {{ $value }} objects of the backup. balsa cluster status names the times."
      - alert: BalsaBackupBehind
        expr: balsa_backup_lag_seconds > 30
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The backup of {{ $labels.instance }} is {{ $value | humanizeDuration }} behind."
