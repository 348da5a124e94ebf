# Rules of the demo profile. Every *.yml file in this directory is loaded.
groups:
  - name: demo
    rules:
      - record: route:shop_requests:rate1m
        expr: sum by (route) (rate(shop_requests_total[1m]))
      - record: route:shop_request_duration_seconds:p95_1m
        expr: histogram_quantile(0.95, sum by (route, le) (rate(shop_request_duration_seconds_bucket[1m])))
      - alert: ShopDown
        expr: up{job="shop"} == 0
        for: 10s
        labels: { severity: critical, team: demo }
        annotations:
          summary: The shop at {{ $labels.instance }} is down.
      - alert: ShopProbeFailing
        expr: probe_success{job="shop-probe"} == 0
        for: 1m
        labels: { severity: warning, team: demo }
        annotations:
          summary: The probe of {{ $labels.instance }} fails.
      - alert: ShopBackupOverdue
        # The pushed group outlives the demo, so the rule also checks that the demo runs.
        expr: time() - backup_last_success_timestamp_seconds{job="shop-backup"} > 120 and on () up{job="shop"}
        for: 1m
        labels: { severity: warning, team: demo }
        annotations:
          summary: The last backup finished {{ $value | humanizeDuration }} ago.
