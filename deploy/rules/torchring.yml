# For a Prometheus outside the cluster, which scrapes the nodes as the job "torchring".
# The cluster sends all other alerts about itself. These two say that it cannot.
groups:
  - name: torchring
    rules:
      - alert: TorchringUnreachable
        # Not "up == 0": DNS discovery drops a node that is down.
        expr: |
          group by (job) (last_over_time(up{job="torchring"}[1d]))
          unless on (job) up{job="torchring"} == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: No Torchring node responds.
          runbook: docs/troubleshoot/alerts.md#watch-from-outside
      - alert: TorchringNotificationsFailing
        expr: |
          sum by (job, integration) (
            increase(alertmanager_notifications_failed_total{job="torchring", reason!="contextCanceled"}[15m])
          ) > 0
        labels: { severity: critical }
        annotations:
          summary: Notifications through {{ $labels.integration }} failed.
          runbook: docs/troubleshoot/alerts.md#notifications-fail
