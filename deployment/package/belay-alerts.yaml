# Prometheus alert rules. Scrape /api/v1/metrics on every node and add this file to rule_files.
# Belay can also send alerts directly: see belay.alerts in belay.conf.
groups:
  - name: belay
    rules:
      - alert: BelayNeedsYouNow
        expr: max by (kind) (belay_concerns{urgency="now"}) > 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: VMs are down and need manual intervention ({{ $labels.kind }})
          description: "Run belay status on any node for the cause and the fix."
      - alert: BelayNeedsYouSoon
        expr: max by (kind) (belay_concerns{urgency="soon"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Action is required before the next failure ({{ $labels.kind }})
          description: "Run belay status on any node for the cause and the fix."
      - alert: BelayIsSilent
        expr: absent(belay_server_up)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No Belay node is reporting cluster metrics
          description: Nodes without quorum report no cluster metrics. Check that the nodes are running and can reach each other, and that Prometheus can scrape them.
      - alert: BelayLeasesAreSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(belay_lease_renewal_seconds_bucket[5m]))) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Lease renewal is slow on {{ $labels.instance }}
          description: VMs pause if a renewal takes 3 s. Check the network between the voting nodes and the disks that hold the cluster log.
