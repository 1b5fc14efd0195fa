# All alerts that a cluster of Quorate needs. See docs/operations.md#monitor.
#
# A critical alert needs a person now, and a warning can wait for the working day. The annotation `runbook` is the place
# in the manual that says what to do. The rules work with any job name, but each cluster needs a job or a namespace of
# its own.
groups:
  - name: quorate-availability
    rules:
      # A job counts as a cluster for a week after its last metrics. After you remove a cluster or rename its job,
      # silence this alert for that week. Only the name of its job tells of a cluster that Prometheus has never reached.
      - alert: QuorateClusterDown
        expr: |
          (
            count by (namespace, job) (last_over_time(etcd_server_id[7d]))
            or count by (namespace, job) (up{job=~"(.*/)?(quorate|etcd|quorate-etcd)"})
          )
          unless count by (namespace, job) (etcd_server_has_leader == 1)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The cluster has no leader, or none of its members responds.
          description: >-
            Prometheus finds no member of the job {{ $labels.job }} that has a leader. Start the stopped members, and
            run "quorate ctl doctor".
          runbook: docs/troubleshooting.md#no-response-or-no-leader

      # The other members report a lost member, so a removed member raises no alert, and a deleted pod raises one.
      - alert: QuorateMemberDown
        expr: |
          count by (namespace, job, Remote) (etcd_network_known_peers == 1)
          unless count by (namespace, job, Remote) (etcd_network_active_peers == 1)
          unless count by (namespace, job, Remote) (label_replace(etcd_server_id, "Remote", "$1", "server_id", "(.*)"))
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: A member is down.
          description: >-
            No member of the job {{ $labels.job }} is connected to member {{ $labels.Remote }}. Start or replace that
            member before another one fails. "quorate ctl doctor" gives its name.
          runbook: docs/recovery.md#replace-a-member

      - alert: QuorateMemberWithoutLeader
        expr: etcd_server_has_leader == 0 and on (namespace, job) etcd_server_has_leader == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: A member is cut off from the leader.
          description: >-
            {{ $labels.instance }} has no leader although other members have one, so the requests of its clients fail.
            Check the network between the peer URLs.
          runbook: docs/troubleshooting.md#no-response-or-no-leader

      - alert: QuorateMemberNotScraped
        expr: |
          (last_over_time(etcd_server_id[7d]) and on (namespace, job, instance) up == 0)
          and on (namespace, job, server_id)
            label_replace(etcd_network_active_peers == 1, "server_id", "$1", "Remote", "(.*)")
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Prometheus gets no metrics from a member that runs.
          description: >-
            Member {{ $labels.server_id }} is connected to its peers, but does not respond at {{ $labels.instance }}, so
            its other alerts cannot fire. The page "Targets" of Prometheus has the reason.
          runbook: docs/operations.md#monitor

      # A rolling restart of five members stays below this number.
      - alert: QuorateLeaderChangesOften
        expr: max by (namespace, job) (increase(etcd_server_leader_changes_seen_total[15m])) > 7
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: The leader changes often.
          description: >-
            The job {{ $labels.job }} has had about {{ $value | printf "%.0f" }} leaders in 15 minutes. Look for a slow
            member, or raise --election-timeout on all members.
          runbook: docs/slow-members.md#finding-the-slow-member

  - name: quorate-members
    rules:
      - alert: QuorateMemberUnhealthy
        expr: quorate_server_unhealthy == 1 unless quorate_server_stalled == 1 unless quorate_disk_full == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Writes hang on a member that still accepts clients.
          description: >-
            The disk of {{ $labels.instance }} hangs, or a majority of the members does not store entries. Run
            "quorate ctl doctor" before you stop any member.
          runbook: docs/slow-members.md#a-disk-that-hangs

      - alert: QuorateMemberStalled
        expr: quorate_server_stalled == 1 unless quorate_disk_full == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: A member refuses its clients, because its disk hangs.
          description: >-
            {{ $labels.instance }} cannot apply entries. The other members serve, but the cluster tolerates one failure
            less. Repair or replace the disk; a restart does not help.
          runbook: docs/slow-members.md#a-disk-that-hangs

      # A change of a setting by a rolling restart ends within this time.
      - alert: QuorateSettingsDiffer
        expr: max by (namespace, job, setting) (quorate_setting_differs) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The members have different settings.
          description: >-
            The members of the job {{ $labels.job }} have different values of --{{ $labels.setting }}.
            "quorate ctl doctor" names the values and their effect.
          runbook: docs/spec/settings.md#reports

      # Each member reports on all members. A delay of 100 ms misses the default heartbeats.
      - alert: QuorateMemberSlow
        expr: max by (namespace, job, member, cause) (quorate_member_delay_seconds > 0.1 and quorate_member_slow == 1)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A member is much slower than the others.
          description: >-
            Member {{ $labels.member }} delays requests by {{ $value | humanizeDuration }} (cause: {{ $labels.cause }}).
            "quorate ctl doctor" names the member and the remedy.
          runbook: docs/slow-members.md#finding-the-slow-member

      # This alert also fires if all disks are equally slow.
      - alert: QuorateDiskSlow
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The disk of a member is slow.
          description: >-
            On {{ $labels.instance }}, one sync of the log in a hundred takes {{ $value | humanizeDuration }} or longer.
            Use a faster disk, or a disk that no other program writes to.
          runbook: docs/slow-members.md#finding-the-slow-member

      - alert: QuorateMemberBusy
        expr: histogram_quantile(0.9, rate(quorate_event_loop_wait_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Requests wait for the event loop of a member.
          description: >-
            On {{ $labels.instance }}, a tenth of the requests wait for {{ $value | humanizeDuration }} or longer. Check
            its CPU limit, and find expensive requests with "quorate ctl top".
          runbook: docs/slow-members.md#finding-the-slow-member

  - name: quorate-data
    rules:
      - alert: QuorateTwoHistories
        expr: count by (namespace, job) (quorate_cluster_other_instance_info == 1)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Members with the same cluster id have different histories.
          description: >-
            Members of the job {{ $labels.job }} form groups that exchange no data, so clients may see different keys.
            Delete nothing, and check first whether all volumes are mounted.
          runbook: docs/recovery.md#two-histories

      # Members that were founded separately never contact each other, so they do not report two histories.
      - alert: QuorateSeparateClusters
        expr: >-
          count by (namespace, job) (count by (namespace, job, instance_id) (quorate_cluster_instance_info == 1)) > 1
          unless count by (namespace, job) (quorate_cluster_other_instance_info == 1)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: The members of one job belong to separate clusters.
          description: >-
            The members of the job {{ $labels.job }} form {{ $value }} clusters, so clients may see different keys.
            Delete nothing. "quorate ctl endpoint health" with all endpoints names the groups.
          runbook: docs/recovery.md#separate-clusters

      # The autopilot usually ends this alarm by itself.
      - alert: QuorateDataDiffers
        expr: max by (namespace, job, server_id) (etcd_debugging_server_alarms{alarm_type="CORRUPT"}) == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: The alarm CORRUPT blocks all writes.
          description: >-
            Members of the job {{ $labels.job }} have different keys. Replace the member that "quorate ctl doctor" names,
            and run "quorate ctl alarm disarm".
          runbook: docs/troubleshooting.md#disk-and-quota

      - alert: QuorateMemberRepaired
        expr: time() - quorate_autopilot_repaired_timestamp_seconds < 24 * 3600
        labels: { severity: warning }
        annotations:
          summary: The autopilot has replaced the damaged files of a member.
          description: >-
            {{ $labels.instance }} was repaired {{ $value | humanizeDuration }} ago. Its log has the reason. Check its
            disk, and the space that the old files take.
          runbook: docs/autopilot.md#monitoring

      - alert: QuorateFilesHealed
        expr: time() - quorate_healed_timestamp_seconds < 24 * 3600 or time() - quorate_salvaged_timestamp_seconds < 24 * 3600
        labels: { severity: warning }
        annotations:
          summary: A member has healed damaged files.
          description: >-
            {{ $labels.instance }} healed or salvaged its files {{ $value | humanizeDuration }} ago. Its log names any
            losses. Unless a power cut explains the damage, replace the disk.
          runbook: docs/disks.md#bad-disks-and-power-cuts

      - alert: QuorateDiskDamaged
        expr: quorate_scrub_findings > 0
        labels: { severity: warning }
        annotations:
          summary: The scrubber has found damage on the disk of a member.
          description: >-
            The {{ $labels.place }} of {{ $labels.instance }} had damage in {{ $value }} place(s), and no write is lost.
            Unless a power cut explains the damage, replace the disk.
          runbook: docs/disks.md#the-scrubber

      - alert: QuoratePagesDamaged
        expr: quorate_damaged_pages > 0
        labels: { severity: critical }
        annotations:
          summary: A member has damaged pages that it cannot repair.
          description: >-
            {{ $labels.instance }} has {{ $value }} damaged page(s). It serves the other pages, but it cannot start again
            or save a snapshot. Run `quorate ctl doctor` before you restart it.
          runbook: docs/disks.md#a-page-that-nothing-can-repair

  - name: quorate-resources
    rules:
      # The autopilot does not count the free pages of the file towards the quota.
      - alert: QuorateDatabaseNearlyFull
        expr: |
          (
            etcd_mvcc_db_total_size_in_use_in_bytes and quorate_autopilot_enabled == 1
            or etcd_mvcc_db_total_size_in_bytes
          ) / (etcd_server_quota_backend_bytes > 0) > 0.85
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The database is near its quota.
          description: >-
            The database of {{ $labels.instance }} has {{ $value | humanizePercentage }} of its quota. Run
            "quorate ctl free-space". If that is not enough, delete keys, or raise the quota on all members.
          runbook: docs/operations.md#free-space

      - alert: QuorateDatabaseFull
        expr: max by (namespace, job, server_id) (etcd_debugging_server_alarms{alarm_type="NOSPACE"}) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The alarm NOSPACE blocks all puts and new leases.
          description: >-
            Member {{ $labels.server_id }} of the job {{ $labels.job }} has reached its quota. "quorate ctl doctor" tells
            whether to free space or to raise the quota.
          runbook: docs/operations.md#free-space

      - alert: QuorateDiskNearlyFull
        expr: >-
          quorate_disk_available_bytes < quorate_disk_wanted_bytes
          unless ignoring (directory) quorate_disk_full == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The disk of a member is nearly full.
          description: >-
            The {{ $labels.directory }} directory of {{ $labels.instance }} has {{ $value | humanize1024 }}B of free
            space. Free space, or enlarge the volume.
          runbook: docs/disks.md#a-full-disk

      - alert: QuorateDiskFull
        expr: quorate_disk_full == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The disk of a member is full.
          description: >-
            {{ $labels.instance }} waits for space, and no write is lost. Free space, or enlarge the volume. The member
            then continues by itself.
          runbook: docs/disks.md#a-full-disk

      - alert: QuorateKeyMemoryLow
        expr: quorate_memory_index_bytes / (quorate_memory_index_limit_bytes > 0) >= 0.5 < 0.95
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: A member may lack the memory to install a snapshot.
          description: >-
            The keys and leases of {{ $labels.instance }} use {{ $value | humanizePercentage }} of their memory. Compact
            the history. If that is not enough, restart all members with a higher memory limit, or delete keys and compact.
          runbook: docs/operations.md#how-much-a-member-needs

      - alert: QuorateKeyMemoryFull
        expr: quorate_memory_index_bytes / (quorate_memory_index_limit_bytes > 0) >= 0.95
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: A member rejects new keys and leases, or soon will.
          description: >-
            The keys and leases of {{ $labels.instance }} use {{ $value | humanizePercentage }} of their memory. Compact
            the history. If that is not enough, restart all members with a higher memory limit, or delete keys and compact.
          runbook: docs/operations.md#how-much-a-member-needs

      - alert: QuorateWriteLimitNear
        expr: max by (namespace, job, name, resource) (quorate_limit_usage / quorate_limit_max) >= 0.9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A write limit is almost used up.
          description: >-
            The limit {{ $labels.name }} is at {{ $value | humanizePercentage }} of its {{ $labels.resource }}. Delete
            keys, or raise the limit on all members.
          runbook: docs/limits.md#set-a-limit

      - alert: QuorateWritesRejected
        expr: sum by (namespace, job, name, resource) (rate(quorate_limit_exceeded_total{mode="enforce"}[2m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A write limit keeps rejecting writes.
          description: >-
            The limit {{ $labels.name }} rejects {{ $value | printf "%.2f" }} writes a second for its
            {{ $labels.resource }}. The log line "a write exceeds a limit" names the client.
          runbook: docs/limits.md#a-rejected-write

  # The warning begins 30 days before the end, or in the last fifth of a short lifetime. The critical alert takes over in
  # the last quarter of that time. No member verifies a certificate of --peer-auto-tls, so its end is not critical.
  - name: quorate-certificates
    rules:
      - alert: QuorateCertificateEndsSoon
        expr: |
          quorate_certificate_expiry_timestamp_seconds - time()
            <= quorate_certificate_expiry_timestamp_seconds - quorate_certificate_warning_timestamp_seconds
            > (quorate_certificate_expiry_timestamp_seconds - quorate_certificate_warning_timestamp_seconds) / 4
        labels: { severity: warning }
        annotations:
          summary: A certificate is due for renewal.
          description: >-
            The {{ $labels.use }} certificate {{ $labels.subject }} in {{ $labels.file }} on {{ $labels.instance }}
            expires in {{ $value | humanizeDuration }}. Run "quorate cert renew", or ask its issuer.
          runbook: docs/production.md#renew-certificates

      - alert: QuorateCertificateEndsVerySoon
        expr: |
          quorate_certificate_expiry_timestamp_seconds{use!="peer-auto"} - time()
            <= (quorate_certificate_expiry_timestamp_seconds - quorate_certificate_warning_timestamp_seconds) / 4
            > 0
        labels: { severity: critical }
        annotations:
          summary: A certificate is about to expire.
          description: >-
            The {{ $labels.use }} certificate {{ $labels.subject }} in {{ $labels.file }} on {{ $labels.instance }}
            expires in {{ $value | humanizeDuration }}. Run "quorate cert renew", or ask its issuer.
          runbook: docs/production.md#renew-certificates

      # Prometheus cannot connect to a member with an expired certificate, so the last value counts then.
      - alert: QuorateCertificateExpired
        expr: |
          time() - (
            quorate_certificate_expiry_timestamp_seconds{use!="peer-auto"}
            or (
              last_over_time(quorate_certificate_expiry_timestamp_seconds{use!="peer-auto"}[7d])
              and on (job, instance) up == 0
            )
          ) >= 0
        labels: { severity: critical }
        annotations:
          summary: A certificate has expired.
          description: >-
            The {{ $labels.use }} certificate {{ $labels.subject }} in {{ $labels.file }} on {{ $labels.instance }}
            expired {{ $value | humanizeDuration }} ago. Open connections still work, so renew it before any restart.
          runbook: docs/production.md#renew-certificates

      - alert: QuorateUserCertificateEndsSoon
        expr: min by (namespace, job, subject) (quorate_certificate_user_expiry_timestamp_seconds)
        labels: { severity: warning }
        annotations:
          summary: A client has missed the renewal of its certificate.
          description: >-
            The client {{ $labels.subject }} has connected with a certificate whose end is
            {{ $value | humanizeTimestamp }}. Give it a new one, and let it connect again.
          runbook: docs/production.md#renew-certificates

  - name: quorate-backup
    rules:
      # The job also counts as unhealthy while it has no snapshot, or cannot save the users.
      - alert: QuorateBackupOld
        expr: quorate_backup_lag_seconds and quorate_backup_healthy == 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: The backup lacks recent changes.
          description: >-
            The backup job {{ $labels.instance }} is not healthy, and its saved changes are
            {{ $value | humanizeDuration }} old. Its log and its path /health give the reason.
          runbook: docs/backup.md#monitoring

      # The first two lines find a target that does not respond. Only its name tells of a job that has never run. The
      # other lines find a job whose target has disappeared, as a deleted pod does. After a job is removed on purpose,
      # silence this alert for a week.
      - alert: QuorateBackupDown
        expr: |
          count by (namespace, job) (up == 0 and last_over_time(quorate_backup_healthy[7d]))
          or count by (namespace, job) (up{job=~"(.*/)?quorate-backup|.*-continuous-backup"} == 0)
          or (
            count by (namespace, job) (last_over_time(quorate_backup_healthy[7d]))
            unless count by (namespace, job) (quorate_backup_healthy)
          )
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: A backup job does not run.
          description: Prometheus gets no metrics from a backup job of {{ $labels.job }}. Start the job, and read its log.
          runbook: docs/backup.md#run-the-job

      - alert: QuorateBackupUnchecked
        expr: quorate_backup_check_failed == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Nothing shows that the backup can be restored.
          description: >-
            The backup job {{ $labels.instance }} cannot read its files back from the target, and may therefore
            delete no old snapshots. Its log and its path /health give the reason.
          runbook: docs/backup.md#check-the-backup

      - alert: QuorateBackupIncomplete
        expr: quorate_backup_losses > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Earlier moments of the backup cannot be restored.
          description: >-
            The backup of {{ $labels.instance }} has {{ $value }} missing or damaged part(s). Run
            "quorate backup verify --all", and find out what deletes or damages the files.
          runbook: docs/backup.md#check-the-backup
