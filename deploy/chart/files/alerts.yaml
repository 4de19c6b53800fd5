# Prometheus alert rules. docs/monitoring.md describes the metrics.
groups:
  - name: meridian
    rules:
      - alert: MeridianPeerDown
        expr: meridian_peer_up == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.geotag }} does not answer about {{ $labels.zone }}"
          description: Its DNS server or the way there is down, or nobody knows its address. Ask it by hand - dig @<its address> SOA {{ $labels.zone }}.
      - alert: MeridianHostUnanswered
        # Where nobody serves there is no series of these states, and so no sum that could be 0.
        expr: >-
          group without (geotag, family, state) (meridian_gslb_cluster_addresses)
          unless sum without (geotag, family, state) (meridian_gslb_cluster_addresses{state=~"serving|drained"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.host }} is answered with no address"
          description: No cluster serves it. See the conditions of Gslb {{ $labels.namespace }}/{{ $labels.name }}.
      - alert: MeridianFailover
        expr: increase(meridian_gslb_cluster_changes_total{cause="failover"}[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "Gslb {{ $labels.namespace }}/{{ $labels.name }} failed over"
          description: Its primary cluster serves it no more; the event ClustersChanged says why.
      - alert: MeridianGslbBroken
        expr: group without (condition, reason) (meridian_gslb_false_conditions{condition=~"Accepted|ResolvedRefs|Programmed"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Gslb {{ $labels.namespace }}/{{ $labels.name }} cannot be brought about"
          description: Its conditions Accepted, ResolvedRefs and Programmed say what is wrong with it.
      - alert: MeridianDelegationFails
        expr: increase(meridian_delegation_passes_total{outcome="failed"}[15m]) > 0 and ignoring (outcome) increase(meridian_delegation_passes_total{outcome="ensured"}[15m]) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "the delegation of {{ $labels.zone }} cannot be written"
          description: What is delegated stays. The condition Programmed of its ZoneDelegation says why.
      - alert: MeridianOperatorDead
        expr: meridian_operator_vouching == 0
        labels: { severity: critical }
        annotations:
          summary: the operator does not work, and peers are told nothing of this cluster
          description: See its log and /healthz; it is to be started again.
      - alert: MeridianSlowConvergence
        expr: histogram_quantile(0.9, sum by (le) (rate(meridian_gslb_convergence_seconds_bucket[15m]))) > 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: changes take more than a second to be answered
          description: The API server is slow, or the operator has too little CPU.
