# Each alert means that a person should act, and says what to do. What heals by itself has time to.
# An outage has only five seconds, which outlast a failover. `sextant fault` evaluates those rules too
# (fault/history/outage_alerts.cc).
# Several nodes may take themselves for the writer for a moment: the best of them counts the segments.
groups:
  - name: sextant
    rules:
      # In the protection group that has the fewest.
      - record: job:sextant_segments_streaming:min
        expr: max by (job) (min by (job, instance) (sum by (job, instance, pg) (sextant_member_is_streaming)))

      - alert: SextantHasNoWriter
        expr: group by (job) (up{job=~".*-compute"}) unless group by (job) (sextant_volume_is_open == 1)
        for: 5s
        labels: {severity: critical}
        annotations:
          summary: No compute node of {{ $labels.job }} accepts commits.
          description: >-
            Run `sextant cluster status`. Fewer than four segments: start their storage nodes. Otherwise start a compute
            node; the line "next" says why no reader takes over, and `sextant promote NODE` makes one the writer.

      # Any writer counts, because an old one may still have clients. The number of segments covers full disks.
      - alert: SextantCommitsWait
        expr: >-
          max by (job) (sextant_volume_is_blocked) == 1 or job:sextant_segments_streaming:min < 4
          or max by (job) (sextant_oldest_wait_seconds) >= 5
        for: 5s
        labels: {severity: critical}
        annotations:
          summary: Commits of {{ $labels.job }} wait, because too few copies take them.
          description: >-
            Start the storage nodes that `sextant cluster status` shows as down, and make room where it says no-space.
            Where it says stalled, check the disk and the network. Commits go on with the fourth segment.
            In binlog mode, start the replicas. Restart an old writer that stays blocked.

      - alert: SextantMemberStalled
        expr: max by (job, node, zone) (sextant_member_is_stalled) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Storage node {{ $labels.node }} in {{ $labels.zone }} is there, but does not answer the writer.
          description: Check its disk, and the network from the writer to it. It is no copy until it answers again.

      - alert: SextantMemberLags
        expr: max by (job, node, zone) (sextant_member_catch_up_seconds) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            Storage node {{ $labels.node }} in {{ $labels.zone }} lags, so the loss of another zone can stop commits for
            {{ $value | humanizeDuration }}.
          description: Its disk, or the network from the writer to it, is slower than the load. Make it faster, or write less.

      - alert: SextantCopiesAreAhead
        expr: max by (job) (sextant_volume_is_halted) == 1
        for: 5s
        labels: {severity: critical}
        annotations:
          summary: The volume of {{ $labels.job }} has lost commits that some storage nodes still have, and refuses new ones.
          description: >-
            Do not empty or replace the nodes that `sextant cluster status` shows as ahead. Follow "Copies are ahead" in the
            repair guide.

      - alert: SextantNextLossStopsCommits
        expr: job:sextant_segments_streaming:min == 4
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: Four of six segments take redo, so the next loss stops commits.
          description: >-
            Restart no storage node that works. Bring back those that `sextant cluster status` shows as down, or replace one of them:
            `sextant segment replace`.

      - alert: SextantSegmentAway
        expr: min by (job, node, zone) (max by (job, node, zone, pg) (sextant_member_is_streaming)) == 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Storage node {{ $labels.node }} in {{ $labels.zone }} has not taken redo for half an hour.
          description: >-
            `sextant cluster status` says why. Start the node, or replace it by a new one in the same zone:
            `sextant segment replace --pg PG --from {{ $labels.node }} --to NODE`.

      # A server stays stuck for less than 20 s, so one scrape must be enough.
      - alert: SextantServerStuck
        expr: max_over_time(sextant_stuck_parts[5m]) > 0
        for: 5s
        labels: {severity: warning}
        annotations:
          summary: The {{ $labels.part }} of {{ $labels.instance }} is stuck, or was in the last five minutes.
          description: >-
            If it is a disk, check or replace that disk. Otherwise report a bug with the stacks in the server's log.
            A server that stays stuck exits, and its agent or systemd starts it again.

      - alert: SextantComputeNodeDown
        expr: up{job=~".*-compute"} == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Compute node {{ $labels.instance }} has been away for 15 minutes.
          description: >-
            `sextant node list` says why. Without agents, start it again. Until then there is a node less that can take the
            writer's place.

      - alert: SextantAgentDown
        expr: up{job=~".*-agent"} == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The agent of {{ $labels.instance }} has been away for 10 minutes, so nothing restarts its servers.
          description: >-
            Start the machine or its service. If it is lost, start another one in its zone and run
            `sextant node remove {{ $labels.instance }}`.

      - alert: SextantMachinesSilent
        expr: max by (job) (sextant_agent_silent_machines) > count by (job) (up{job=~".*-agent"}) - sum by (job) (up{job=~".*-agent"})
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Agents of {{ $labels.job }} run, but do not all hear of each other.
          description: >-
            Run `sextant node list` on several machines. Check the network between them, and their certificates.

      - alert: SextantServerDown
        expr: sextant_agent_servers_down > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A server on {{ $labels.instance }} has not served for 15 minutes.
          description: "`sextant node list` names the server and the cause. Its log is in logs/ in the agent's folder."

      - alert: SextantServerCrashes
        expr: increase(sextant_agent_server_crashes[1h]) > 2
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Servers on {{ $labels.instance }} keep crashing.
          description: >-
            `sextant node list` names them. Read their logs in logs/ in the agent's folder, and check the machine's memory.

      - alert: SextantAgentTrouble
        expr: sextant_agent_troubles > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The agent of {{ $labels.instance }} cannot do all of its work.
          description: "`sextant node list` gives the cause, such as a certificate that cannot be renewed or a full disk."

      - alert: SextantMovesWait
        expr: max by (job) (sextant_fleet_moves_left) > 0 and max by (job) (sextant_fleet_moves_under_way) == 0
        for: 20m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} segments are to move, and none has moved for 20 minutes."
          description: "`sextant fleet status` shows their nodes, and `sextant node explain NODE` says why they wait."

      - alert: SextantEdgeCutOff
        expr: sextant_edge_region_up == 0
        for: 5s
        labels: {severity: warning}
        annotations:
          summary: Edge {{ $labels.instance }} reaches no compute node of the region {{ $labels.region }}.
          description: >-
            If that is the primary region, the edge's clients cannot commit. `sextant region list` shows whether the region
            runs. If it does, check the network from the edge to it.

      - alert: SextantReaderCutOff
        expr: sextant_replica_is_following == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Reader {{ $labels.instance }} does not hear the writer, and shows old data.
          description: Check the network from it to the other compute nodes, and without agents that its --compute-node names them all.

      - alert: SextantReaderLags
        expr: sextant_replica_lag_recent_seconds{quantile="0.99"} > 5
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Reader {{ $labels.instance }} shows commits {{ $value | humanizeDuration }} late.
          description: Give it more CPU or fewer queries. Clocks that differ look the same, so compare them first.

      - alert: SextantRegionDoesNotFollow
        expr: max by (job) (sextant_region_is_following) == 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: The following region of {{ $labels.job }} gets no new commits, and shows old data.
          description: >-
            `sextant region list` gives the cause. If the region stands still, start or replace its storage nodes. Otherwise
            check the network to the writing region.

      - alert: SextantRegionLags
        expr: min by (job) (sextant_region_lag_seconds) > 2
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Commits become durable in the following region of {{ $labels.job }} {{ $value | humanizeDuration }} late.
          description: A promotion by force would lose them. Compare the clocks of both regions, then look at the link and the disks.

      # A trend takes six hours of history.
      - alert: SextantDiskFills
        expr: >-
          sextant_storage_disk_free_bytes / sextant_storage_disk_bytes < 0.1
          or predict_linear(sextant_storage_disk_free_bytes[6h], 24 * 3600) < 0 and sextant_storage_disk_free_bytes offset 6h
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The disk of storage node {{ $labels.instance }} is nearly full, or will be within a day.
          description: >-
            Enlarge it; nothing has to be restarted. `sextant cluster status` names reads that keep the log from being deleted.
            With three full disks commits are refused.

      - alert: SextantMemberHoldEnded
        expr: sum by (job) (increase(sextant_ended_member_holds_total[15m])) > 0
        for: 5s
        labels: {severity: warning}
        annotations:
          summary: The disks of {{ $labels.job }} had no space to keep the log for an absent storage node.
          description: >-
            Start or replace the node that `sextant cluster status` shows as not streaming. It will copy pages instead of the log.

      - alert: SextantReadHoldEnded
        expr: sum by (job) (increase(sextant_ended_read_holds_total[15m])) > 0
        for: 5s
        labels: {severity: critical}
        annotations:
          summary: The disks of {{ $labels.job }} had no space to keep the log for its oldest read points.
          description: >-
            Enlarge the disks. Check the archive, branches and consumers in `sextant cluster status`, and the regions in
            `sextant region list`: those that needed this log must copy the database again.

      - alert: SextantDamageStays
        expr: sextant_storage_segment_damaged == 1
        for: 30m
        labels: {severity: critical}
        annotations:
          summary: Storage node {{ $labels.instance }} has a damaged segment that its peers could not repair.
          description: >-
            Look for ERROR in its log, and at its disk. Then stop it, move its data directory away, start it, and run
            `sextant segment replace --pg {{ $labels.pg }} --from {{ $labels.instance }} --to {{ $labels.instance }}`.

      - alert: SextantCommitsSlow
        expr: histogram_quantile(0.99, sum by (job, le) (rate(sextant_commit_latency_seconds_bucket[5m]))) > 0.5
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: One commit in a hundred takes longer than {{ $value | humanizeDuration }}.
          description: >-
            Compare sextant_storage_commit_latency_seconds of the storage nodes. Three slow disks slow every commit:
            replace those nodes, or take load off their machines. If no disk is slow, it is the network.

      - alert: SextantArchiveBehind
        expr: sextant_archive_behind_seconds > 600
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The continuous archive lacks the last {{ $value | humanizeDuration }}.
          description: >-
            The line "archive" of `sextant cluster status` says what hinders it: most often a full, missing or forbidden target.
            After an hour the archive has a gap.

      - alert: SextantArchiveUnusable
        expr: sextant_archive_restorable == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Nothing can be restored from the continuous archive.
          description: >-
            The line "archive" of `sextant cluster status` gives the cause: the target is not mounted or was emptied,
            the archive belongs to another cluster, or the first snapshot is not finished.

      # A sample's timestamp is the time of the scrape by Prometheus's own clock.
      - alert: SextantClockIsOff
        expr: abs(sextant_clock_seconds - timestamp(sextant_clock_seconds)) > 2
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The clock of {{ $labels.instance }} differs from that of Prometheus by {{ $value | humanizeDuration }}.
          description: >-
            Synchronise the clocks, as with NTP. The line "clocks" of `sextant cluster status` compares the nodes. A writer
            gives its commits the times of its own clock, and a restore to a time goes by those.

      - alert: SextantCertificateEnds
        expr: sextant_certificate_expiry_timestamp_seconds - time() < 30 * 24 * 3600
        for: 1h
        labels: {severity: critical}
        annotations:
          summary: The certificate of {{ $labels.instance }} ends in {{ $value | humanizeDuration }}.
          description: >-
            Agents renew the certificates that they issued, and `sextant node list` says what hinders them. Renew any other
            one yourself, and put the file where the old one is. Without it nodes refuse each other.

      - alert: SextantCertificateRefused
        expr: sextant_certificate_is_refused == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses its changed TLS files, and uses the previous ones."
          description: >-
            The node's log gives the cause. Correct the files before the node restarts, because it then uses them as
            they are.
