# Run with: torchring test rules deploy/rules/torchring_test.yml
rule_files: [torchring.yml]

tests:
  - name: no node responds, and discovery then drops them
    input_series:
      - series: up{job="torchring", instance="a"}
        values: 1x4 0x9 stale
      - series: up{job="torchring", instance="b"}
        values: 1x9 0x4 stale
    alert_rule_test:
      - { eval_time: 11m, alertname: TorchringUnreachable }
      - eval_time: 30m
        alertname: TorchringUnreachable
        exp_alerts:
          - exp_labels: { job: torchring, severity: critical }
            exp_annotations:
              summary: No Torchring node responds.
              runbook: docs/troubleshoot/alerts.md#watch-from-outside

  - name: a notification fails, after one that a change of the leader has cancelled
    input_series:
      - series: alertmanager_notifications_failed_total{job="torchring", integration="email", reason="contextCanceled"}
        values: 0 1x9
      - series: alertmanager_notifications_failed_total{job="torchring", integration="email", reason="other"}
        values: 0x4 1x5
    alert_rule_test:
      - { eval_time: 4m, alertname: TorchringNotificationsFailing }
      - eval_time: 5m
        alertname: TorchringNotificationsFailing
        exp_alerts:
          - exp_labels: { job: torchring, integration: email, severity: critical }
            exp_annotations:
              summary: Notifications through email failed.
              runbook: docs/troubleshoot/alerts.md#notifications-fail
