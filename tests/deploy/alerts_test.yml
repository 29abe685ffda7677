# Unit tests of deploy/prometheus/alerts.yml: `promtool test rules tests/deploy/alerts_test.yml`.
# A cluster that is well for half an hour, and then not.
rule_files: [../../deploy/prometheus/alerts.yml]
evaluation_interval: 1m

tests:
  # The zone az1 goes, then a node of az2, then the writer.
  - interval: 1m
    input_series:
      - {series: 'sextant_volume_is_open{job="sextant-compute", instance="writer"}', values: "1x70 _x30"}
      - {series: 'up{job="sextant-compute", instance="writer"}', values: "1x70 0x30"}
      - {series: 'up{job="sextant-compute", instance="reader-1"}', values: "1x100"}
      - {series: 'sextant_member_is_streaming{job="sextant-compute", instance="writer", node="az1-a", zone="az1", pg="0"}', values: "1x30 0x40"}
      - {series: 'sextant_member_is_streaming{job="sextant-compute", instance="writer", node="az1-b", zone="az1", pg="0"}', values: "1x30 0x40"}
      - {series: 'sextant_member_is_streaming{job="sextant-compute", instance="writer", node="az2-a", zone="az2", pg="0"}', values: "1x50 0x20"}
      - {series: 'sextant_member_is_streaming{job="sextant-compute", instance="writer", node="az2-b", zone="az2", pg="0"}', values: "1x70"}
      - {series: 'sextant_member_is_streaming{job="sextant-compute", instance="writer", node="az3-a", zone="az3", pg="0"}', values: "1x70"}
      - {series: 'sextant_member_is_streaming{job="sextant-compute", instance="writer", node="az3-b", zone="az3", pg="0"}', values: "1x70"}
      # Was the writer once, is cut off, and does not know it.
      - {series: 'sextant_member_is_streaming{job="sextant-compute", instance="old", node="az1-a", zone="az1", pg="0"}', values: "0x30"}
    alert_rule_test:
      - {eval_time: 30m, alertname: SextantHasNoWriter, exp_alerts: []}
      - {eval_time: 30m, alertname: SextantCommitsWait, exp_alerts: []}
      - {eval_time: 30m, alertname: SextantNextLossStopsCommits, exp_alerts: []}
      - eval_time: 45m
        alertname: SextantNextLossStopsCommits
        exp_alerts:
          - exp_labels: {severity: critical, job: sextant-compute}
            exp_annotations:
              summary: Four of six segments take redo, so the next loss stops commits.
              description: >-
                Restart no storage node that works. Bring back those that `sextant cluster status` shows as down, or replace one of them:
                `sextant segment replace`.
      - {eval_time: 45m, alertname: SextantCommitsWait, exp_alerts: []}
      - eval_time: 55m
        alertname: SextantCommitsWait
        exp_alerts:
          - exp_labels: {severity: critical, job: sextant-compute}
            exp_annotations:
              summary: Commits of sextant-compute wait, because too few copies take them.
              description: >-
                Start the storage nodes that `sextant cluster status` shows as down, and make room where it says no-space.
                Where it says stalled, check the disk and the network. Commits go on with the fourth segment.
                In binlog mode, start the replicas. Restart an old writer that stays blocked.
      - {eval_time: 55m, alertname: SextantNextLossStopsCommits, exp_alerts: []}
    promql_expr_test:
      # The names of what fires.
      - expr: count by (alertname, node, instance) (ALERTS{alertstate="firing"})
        eval_time: 65m
        exp_samples:
          - {labels: '{alertname="SextantCommitsWait"}', value: 1}
          - {labels: '{alertname="SextantSegmentAway", node="az1-a"}', value: 1}
          - {labels: '{alertname="SextantSegmentAway", node="az1-b"}', value: 1}
      - expr: count by (alertname, node, instance) (ALERTS{alertstate="firing"})
        eval_time: 95m
        exp_samples:
          - {labels: '{alertname="SextantHasNoWriter"}', value: 1}
          - {labels: '{alertname="SextantComputeNodeDown", instance="writer"}', value: 1}

  # A disk hangs, and VDL stands still although the segments seem to stream.
  - interval: 1m
    input_series:
      - {series: 'sextant_member_is_stalled{job="sextant-compute", node="az1-a", zone="az1", pg="0"}', values: '0 0 1x5'}
      - {series: 'sextant_member_is_stalled{job="sextant-compute", node="az1-b", zone="az1", pg="0"}', values: '0x7'}
      - {series: 'sextant_oldest_wait_seconds{job="sextant-compute"}', values: '0 0 10+60x5'}
    promql_expr_test:
      - {expr: 'ALERTS', eval_time: 1m, exp_samples: []}
      - expr: count by (alertname, node) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="SextantCommitsWait"}', value: 1}
          - {labels: '{alertname="SextantMemberStalled", node="az1-a"}', value: 1}

  # One member is slower than the load.
  - interval: 1m
    input_series:
      - {series: 'sextant_member_catch_up_seconds{job="sextant-compute", node="az3-a", zone="az3", pg="0"}', values: '0 0 90x5'}
      - {series: 'sextant_member_catch_up_seconds{job="sextant-compute", node="az1-a", zone="az1", pg="0"}', values: '0x7'}
    promql_expr_test:
      - expr: count by (alertname, node) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="SextantMemberLags", node="az3-a"}', value: 1}

  # A new writer does not hide an old one, and ended holds are reported.
  - interval: 1m
    input_series:
      - {series: 'sextant_volume_is_blocked{job="idle", instance="old"}', values: '0 0 1x5'}
      - {series: 'sextant_volume_is_blocked{job="idle", instance="new"}', values: '0x7'}
      - {series: 'sextant_oldest_wait_seconds{job="busy", instance="old"}', values: '0 0 10+60x5'}
      - {series: 'sextant_oldest_wait_seconds{job="busy", instance="new"}', values: '0x7'}
      - {series: 'sextant_ended_member_holds_total{job="small"}', values: '0 0 1x30'}
      - {series: 'sextant_ended_read_holds_total{job="tiny"}', values: '0 0 1x30'}
    promql_expr_test:
      - {expr: 'ALERTS', eval_time: 1m, exp_samples: []}
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="SextantCommitsWait", job="idle"}', value: 1}
          - {labels: '{alertname="SextantCommitsWait", job="busy"}', value: 1}
          - {labels: '{alertname="SextantMemberHoldEnded", job="small"}', value: 1}
          - {labels: '{alertname="SextantReadHoldEnded", job="tiny"}', value: 1}
      - {expr: 'ALERTS', eval_time: 30m, exp_samples: []}

  # Everything that concerns one node. The nodes named "well" must not show up.
  - interval: 1m
    input_series:
      - {series: 'sextant_edge_region_up{instance="far", region="eu"}', values: "1x90 0x30"}
      - {series: 'sextant_edge_region_up{instance="well", region="eu"}', values: "1x99 0 1x20"}
      - {series: 'sextant_replica_is_following{instance="cut-off"}', values: "1x30 0x90"}
      - {series: 'sextant_replica_is_following{instance="well"}', values: "1x30 0x5 1x90"}
      - {series: 'sextant_replica_lag_recent_seconds{instance="slow", quantile="0.99"}', values: "8x120"}
      - {series: 'sextant_replica_lag_recent_seconds{instance="well", quantile="0.99"}', values: "0.001x120"}
      - {series: 'sextant_storage_disk_bytes{instance="full"}', values: "1000x120"}
      - {series: 'sextant_storage_disk_free_bytes{instance="full"}', values: "99x120"}
      - {series: 'sextant_storage_disk_bytes{instance="new"}', values: "100000x120"}
      - {series: 'sextant_storage_disk_free_bytes{instance="new"}', values: "60000-50x120"}
      - {series: 'sextant_storage_disk_bytes{instance="well"}', values: "1000x120"}
      - {series: 'sextant_storage_disk_free_bytes{instance="well"}', values: "500x120"}
      - {series: 'sextant_storage_segment_damaged{instance="damaged", pg="0"}', values: "1x120"}
      - {series: 'sextant_storage_segment_damaged{instance="well", pg="0"}', values: "0x60 1x10 0x50"}
      - {series: 'sextant_commit_latency_seconds_bucket{job="slow", le="0.5"}', values: "0+90x120"}
      - {series: 'sextant_commit_latency_seconds_bucket{job="slow", le="1"}', values: "0+100x120"}
      - {series: 'sextant_commit_latency_seconds_bucket{job="slow", le="+Inf"}', values: "0+100x120"}
      - {series: 'sextant_commit_latency_seconds_bucket{job="well", le="0.5"}', values: "0+100x120"}
      - {series: 'sextant_commit_latency_seconds_bucket{job="well", le="+Inf"}', values: "0+100x120"}
      - {series: 'sextant_volume_is_halted{job="halted"}', values: "0x60 1x60"}
      - {series: 'sextant_volume_is_halted{job="well"}', values: "0x120"}
      - {series: 'sextant_archive_behind_seconds{instance="behind"}', values: "0+60x120"}
      - {series: 'sextant_archive_behind_seconds{instance="well"}', values: "2x120"}
      - {series: 'sextant_archive_restorable{instance="unmounted"}', values: "1x60 0x60"}
      - {series: 'sextant_archive_restorable{instance="well"}', values: "1x98 0x2 1x20"}
      - {series: 'sextant_clock_seconds{instance="ahead"}', values: "30+60x120"}
      - {series: 'sextant_clock_seconds{instance="behind"}', values: "-30+60x120"}
      - {series: 'sextant_clock_seconds{instance="well"}', values: "0.5+60x98 9000 6000.5+60x20"}
      - {series: 'sextant_certificate_expiry_timestamp_seconds{instance="old"}', values: "2500000x120"}
      - {series: 'sextant_certificate_expiry_timestamp_seconds{instance="well"}', values: "70000000x120"}
      - {series: 'sextant_certificate_is_refused{instance="foreign"}', values: "0x60 1x60"}
      - {series: 'sextant_certificate_is_refused{instance="well"}', values: "0x99 1x1 0x20"}
    promql_expr_test:
      - expr: count by (alertname, instance, job) (ALERTS{alertstate="firing"})
        eval_time: 100m
        exp_samples:
          - {labels: '{alertname="SextantEdgeCutOff", instance="far"}', value: 1}
          - {labels: '{alertname="SextantReaderCutOff", instance="cut-off"}', value: 1}
          - {labels: '{alertname="SextantReaderLags", instance="slow"}', value: 1}
          - {labels: '{alertname="SextantDiskFills", instance="full"}', value: 1}
          - {labels: '{alertname="SextantDamageStays", instance="damaged"}', value: 1}
          - {labels: '{alertname="SextantCommitsSlow", job="slow"}', value: 1}
          - {labels: '{alertname="SextantCopiesAreAhead", job="halted"}', value: 1}
          - {labels: '{alertname="SextantArchiveBehind", instance="behind"}', value: 1}
          - {labels: '{alertname="SextantArchiveUnusable", instance="unmounted"}', value: 1}
          - {labels: '{alertname="SextantClockIsOff", instance="ahead"}', value: 1}
          - {labels: '{alertname="SextantClockIsOff", instance="behind"}', value: 1}
          - {labels: '{alertname="SextantCertificateEnds", instance="old"}', value: 1}
          - {labels: '{alertname="SextantCertificateRefused", instance="foreign"}', value: 1}

  # Agents. In the job "split" all run, and one hears of no other.
  - interval: 1m
    input_series:
      - {series: 'up{job="a-agent", instance="dead"}', values: "1x30 0x30"}
      - {series: 'up{job="a-agent", instance="well"}', values: "1x54 0x2 1x4"}
      - {series: 'sextant_agent_silent_machines{job="a-agent", instance="well"}', values: "0x30 1x30"}
      - {series: 'up{job="split-agent", instance="well"}', values: "1x60"}
      - {series: 'sextant_agent_silent_machines{job="split-agent", instance="well"}', values: "0x30 2x30"}
      - {series: 'sextant_agent_servers_down{instance="stuck"}', values: "0x30 1x30"}
      - {series: 'sextant_agent_servers_down{instance="well"}', values: "0x55 1x5"}
      - {series: 'sextant_agent_server_crashes{instance="crashing"}', values: "0x30 1+1x30"}
      - {series: 'sextant_agent_server_crashes{instance="well"}', values: "0x30 1x30"}
      - {series: 'sextant_agent_troubles{instance="troubled"}', values: "0x30 1x30"}
      - {series: 'sextant_agent_troubles{instance="well"}', values: "0x55 1x5"}
      - {series: 'sextant_fleet_moves_left{job="a-agent"}', values: "9x60"}
      - {series: 'sextant_fleet_moves_under_way{job="a-agent"}', values: "2x30 0x30"}
      - {series: 'sextant_fleet_moves_left{job="busy-agent"}', values: "9x60"}
      - {series: 'sextant_fleet_moves_under_way{job="busy-agent"}', values: "2x55 0x5"}
    promql_expr_test:
      - expr: count by (alertname, instance, job) (ALERTS{alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{alertname="SextantAgentDown", job="a-agent", instance="dead"}', value: 1}
          - {labels: '{alertname="SextantMachinesSilent", job="split-agent"}', value: 1}
          - {labels: '{alertname="SextantServerDown", instance="stuck"}', value: 1}
          - {labels: '{alertname="SextantServerCrashes", instance="crashing"}', value: 1}
          - {labels: '{alertname="SextantAgentTrouble", instance="troubled"}', value: 1}
          - {labels: '{alertname="SextantMovesWait", job="a-agent"}', value: 1}

  # One scrape finds a hung disk, and then the server exits.
  - interval: 15s
    input_series:
      - {series: 'sextant_stuck_parts{instance="hung", part="disk /data"}', values: "_x40 1 stale"}
      - {series: 'sextant_stuck_parts{instance="well"}', values: "0x80"}
    promql_expr_test:
      - expr: count by (alertname, instance, part) (ALERTS{alertstate="firing"})
        eval_time: 13m
        exp_samples:
          - {labels: '{alertname="SextantServerStuck", instance="hung", part="disk /data"}', value: 1}

  # Following regions: one stands still, one is slow, and one reopens its copy for a moment.
  - interval: 1m
    input_series:
      - {series: 'sextant_region_is_following{job="still"}', values: "1x30 0x30"}
      - {series: 'sextant_region_is_following{job="well"}', values: "1x55 0x2 1x5"}
      - {series: 'sextant_region_lag_seconds{job="slow"}', values: "4x60"}
      - {series: 'sextant_region_lag_seconds{job="well"}', values: "0.05x60"}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 57m
        exp_samples:
          - {labels: '{alertname="SextantRegionDoesNotFollow", job="still"}', value: 1}
          - {labels: '{alertname="SextantRegionLags", job="slow"}', value: 1}

  # A disk that will be full within a day, and one that will not.
  - interval: 5m
    input_series:
      - {series: 'sextant_storage_disk_bytes{instance="fills"}', values: "100000x100"}
      - {series: 'sextant_storage_disk_free_bytes{instance="fills"}', values: "60000-200x100"}
      - {series: 'sextant_storage_disk_bytes{instance="well"}', values: "100000x100"}
      - {series: 'sextant_storage_disk_free_bytes{instance="well"}', values: "60000-20x100"}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 8h
        exp_samples:
          - {labels: '{alertname="SextantDiskFills", instance="fills"}', value: 1}
