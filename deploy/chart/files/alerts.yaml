# Prometheus alert rules. docs/reference/metrics.md describes the metrics.
groups:
  - name: meridian
    rules:
      - alert: MeridianPeerDown
        expr: meridian_peer_up == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Peer {{ $labels.geotag }} is unreachable for zone {{ $labels.zone }}"
          description: The peer's DNS server is down, the network path to it is blocked, or its address is unknown. Find the address in the ZoneDelegation's status.dnsServers and run dig @ADDRESS SOA {{ $labels.zone }}.
          runbook_url: "docs/runbook.md#meridianpeerdown"
      - alert: MeridianPeerRelayed
        expr: meridian_peer_relayed == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Peer {{ $labels.geotag }} is reachable only through another cluster for zone {{ $labels.zone }}"
          description: Answers are not affected, but losing the relaying cluster can now cause a failover. Check the network path from this cluster to the peer's DNS port.
          runbook_url: "docs/runbook.md#meridianpeerrelayed"
      - alert: MeridianPeerFlapping
        # Each outage may be too short for MeridianPeerDown.
        expr: increase(meridian_peer_verdicts_total[15m]) >= 3
        labels: { severity: warning }
        annotations:
          summary: "Peer {{ $labels.geotag }} keeps failing for zone {{ $labels.zone }}"
          description: It was declared dead at least three times in 15 minutes, and each time can cause a failover. Check its Pods for restarts and CPU throttling, and the network path for packet loss.
          runbook_url: "docs/runbook.md#meridianpeerflapping"
      - alert: MeridianHostUnanswered
        # If no cluster serves the host, these states have no series, so comparing their sum with 0 would never match.
        expr: >-
          group without (geotag, family, state) (meridian_gslb_cluster_addresses)
          unless sum without (geotag, family, state) (meridian_gslb_cluster_addresses{state=~"serving|drained"}) > 0
          unless group without (policy) (meridian_gslb_fallback_addresses)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Host {{ $labels.host }} has no addresses"
          description: No reachable cluster is healthy for this host. Run kubectl describe gslb -n {{ $labels.namespace }} {{ $labels.name }} in each cluster.
          runbook_url: "docs/runbook.md#meridianhostunanswered"
      - alert: MeridianHostRemoved
        expr: meridian_host_removed_timestamp_seconds
        labels: { severity: warning }
        annotations:
          summary: "Host {{ $labels.host }} is no longer served"
          description: Its last Gslb or rule was deleted, so clients get NXDOMAIN. If that was a mistake, apply the manifests again. The alert ends after an hour.
          runbook_url: "docs/runbook.md#meridianhostremoved"
      - alert: MeridianAllClustersDown
        expr: meridian_gslb_fallback_addresses
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Host {{ $labels.host }} has no healthy cluster"
          description: It is answered by its all-down policy, {{ $labels.policy }}. Run kubectl describe gslb -n {{ $labels.namespace }} {{ $labels.name }} in each cluster.
          runbook_url: "docs/runbook.md#meridianallclustersdown"
      - alert: MeridianFailover
        expr: increase(meridian_gslb_cluster_changes_total{cause="failover"}[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "Gslb {{ $labels.namespace }}/{{ $labels.name }} failed over"
          description: Traffic moved to a less preferred cluster, and not because of a drain. The Gslb's ClustersChanged event gives the cause.
          runbook_url: "docs/runbook.md#meridianfailover"
      - alert: MeridianGslbBroken
        expr: group without (condition, reason) (meridian_gslb_false_conditions{condition=~"Accepted|ResolvedRefs|Programmed"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Gslb {{ $labels.namespace }}/{{ $labels.name }} has a configuration error"
          description: Its Accepted, ResolvedRefs or Programmed condition is False. Run kubectl describe gslb -n {{ $labels.namespace }} {{ $labels.name }}.
          runbook_url: "docs/runbook.md#meridiangslbbroken"
      - alert: MeridianPoliciesDiffer
        expr: meridian_gslb_false_conditions{condition="PoliciesAgree"}
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Gslb {{ $labels.namespace }}/{{ $labels.name }} differs between clusters"
          description: Answers depend on which cluster is queried. Its PoliciesAgree condition names the settings that differ.
          runbook_url: "docs/runbook.md#meridianpoliciesdiffer"
      - alert: MeridianAnswersDiffer
        expr: meridian_peer_differing_hosts
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "This cluster and {{ $labels.geotag }} answer differently in zone {{ $labels.zone }} ({{ $labels.cause }})"
          description: Clients get another answer, or NXDOMAIN, depending on which cluster their resolver queries. Run meridian status for the hosts and the fix.
          runbook_url: "docs/runbook.md#meridiananswersdiffer"
      - alert: MeridianHealthCheckNotRun
        expr: group without (host, state) (meridian_gslb_health_check_addresses{state=~"disabled|notAllowed"})
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The health check of Gslb {{ $labels.namespace }}/{{ $labels.name }} is not run"
          description: Some of its addresses are not probed, so their failure causes no failover. Add their network to MERIDIAN_HEALTH_CHECK_NETWORKS, or remove the check.
          runbook_url: "docs/runbook.md#meridianhealthchecknotrun"
      - alert: MeridianWitnessDown
        expr: meridian_witness_up == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The witness {{ $labels.witness }} is unreachable"
          description: Answers are not affected, but a cut link between two clusters would now split them. Run meridian status for the cause.
          runbook_url: "docs/runbook.md#meridianwitnessdown"
      - alert: MeridianDelegationFails
        expr: increase(meridian_delegation_passes_total{outcome="failed"}[15m]) > 0 and ignoring (outcome) increase(meridian_delegation_passes_total{outcome="ensured"}[15m]) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Updates to the delegation of {{ $labels.zone }} are failing"
          description: The existing records in the parent zone are unchanged. The ZoneDelegation's Programmed condition has the error.
          runbook_url: "docs/runbook.md#meridiandelegationfails"
      - alert: MeridianOperatorDead
        # Pods of 0.2.0 and earlier have only the deprecated name.
        expr: (meridian_operator_responsive or meridian_operator_vouching) == 0
        labels: { severity: critical }
        annotations:
          summary: The Meridian operator has stalled
          description: Its lease has expired, so this replica answers peers with SERVFAIL. Check its log and /healthz, and restart the Pod.
          runbook_url: "docs/runbook.md#meridianoperatordead"
      - alert: MeridianApiServerLost
        expr: meridian_operator_api_server_lost == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: A Meridian replica cannot reach the API server
          description: It uses the last known health of this cluster's applications. If only some replicas fire, check their nodes.
          runbook_url: "docs/runbook.md#meridianapiserverlost"
      - alert: MeridianWatchBehind
        expr: increase(reflector_watch_behind_total[3m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A Meridian replica's watch of {{ $labels.name }} is behind the API server"
          description: Large objects change faster than the replica reads them, so its answers can be outdated. Slow down their writer, or give the replica more CPU.
          runbook_url: "docs/runbook.md#meridianwatchbehind"
      - alert: MeridianCrdMissing
        expr: meridian_operator_missing_crd == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The CRD {{ $labels.crd }} has been deleted"
          description: Its objects are gone, and the operator cannot store its results. Restore it with meridian crds | kubectl apply -f -.
          runbook_url: "docs/runbook.md#meridiancrdmissing"
      - alert: MeridianWritesRejected
        expr: meridian_operator_rejected_writes > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The API server rejects Meridian's writes to {{ $labels.resource }}"
          description: Answers still follow health, but the stored state is out of date. Run meridian status for the cause.
          runbook_url: "docs/runbook.md#meridianwritesrejected"
      - alert: MeridianReplicaMuted
        expr: meridian_operator_muted == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: A Meridian replica drops all DNS queries
          description: It has no data, or older data than another replica. /readyz says which. Restore its access to the API server, or take its node out of the load balancer.
          runbook_url: "docs/runbook.md#meridianreplicamuted"
      - alert: MeridianSnapshotStillInUse
        expr: meridian_snapshot_in_use == 1 unless meridian_operator_api_server_lost == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A Meridian replica still answers from its snapshot, although the API server is back
          description: It cannot list some resources, so its answers may be outdated. The operator's log names them.
          runbook_url: "docs/runbook.md#meridiansnapshotstillinuse"
      - alert: MeridianSnapshotNotWritten
        expr: meridian_snapshot_write_failing == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A Meridian replica cannot write its snapshot
          description: If it restarts during an API server outage, it cannot answer queries. The operator's log has the cause and the remedy.
          runbook_url: "docs/runbook.md#meridiansnapshotnotwritten"
      - alert: MeridianBudgetNearlyUsed
        expr: meridian_budget_used_bytes / meridian_budget_limit_bytes > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Meridian has used over 80% of its memory budget for {{ $labels.budget }} {{ $labels.name }}
          description: Further data of that kind will soon be refused. Raise the container's memory limit, and that budget's setting if you have set it.
          runbook_url: "docs/runbook.md#meridianbudgetnearlyused"
      - alert: MeridianOverBudget
        expr: meridian_budget_refused == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Meridian's memory budget is exceeded by {{ $labels.name }} ({{ $labels.kind }})"
          description: Names, addresses or health checks are left out. Run meridian status for the limit and the remedy.
          runbook_url: "docs/runbook.md#meridianoverbudget"
      - alert: MeridianPeerTooLarge
        expr: meridian_peer_oversized == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Zone {{ $labels.zone }} of peer {{ $labels.geotag }} is too large to transfer"
          description: New hosts that only that peer has are not discovered. Run meridian status for the limit.
          runbook_url: "docs/runbook.md#meridianpeertoolarge"
      - alert: MeridianInternalError
        # A series starts at the first failure, which increase() does not see.
        expr: >-
          increase(meridian_operator_task_failures_total[15m]) > 0
          or (meridian_operator_task_failures_total unless meridian_operator_task_failures_total offset 15m)
        labels: { severity: warning }
        annotations:
          summary: "Meridian's task '{{ $labels.task }}' failed with an internal error"
          description: The operator's log has the error. Restart the pod, and report it as a bug.
          runbook_url: "docs/runbook.md#meridianinternalerror"
      - alert: MeridianReplicaFault
        expr: meridian_operator_replica_faults > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Meridian's replicas have the fault {{ $labels.reason }}"
          description: Replicas are missing, not ready, all on one node or in disagreement. meridian status names the replica and the remedy.
          runbook_url: "docs/runbook.md#meridianreplicafault"
      - alert: MeridianSlowConvergence
        expr: histogram_quantile(0.9, sum by (le) (rate(meridian_gslb_convergence_seconds_bucket[15m]))) > 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Changes take more than 1 second to reach DNS answers
          description: The 90th percentile has been above 1 second for 15 minutes. Check the operator's CPU usage and throttling, and the API server's latency.
          runbook_url: "docs/runbook.md#meridianslowconvergence"
