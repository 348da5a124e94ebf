route:
  receiver: on-call
  group_by: [alertname]
  routes:
    - matchers: [team="demo"]
      receiver: demo-inbox
      group_wait: 5s
      group_interval: 15s

receivers:
  # This receiver notifies nobody until you add an integration: see docs/use/receivers.md.
  - name: on-call
    # webhook_configs:
    #   - url: https://pager.example.com/hook

  - name: demo-inbox
    webhook_configs:
      - url: http://inbox:8080/hook

inhibit_rules:
  - source_matchers: [alertname="ShopDown"]
    target_matchers: [alertname="ShopProbeFailing"]
