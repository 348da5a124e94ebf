# The demo's SLO, in Sloth's format: see docs/use/slos.md.
version: prometheus/v1
service: shop
# The usual 30 days would exceed the default retention.
period: 7d
labels: { team: demo }
slos:
  - name: availability
    objective: 98
    sli:
      events:
        error_query: sum(rate(shop_requests_total{code=~"5.."}[{{.window}}])) or vector(0)
        total_query: sum(rate(shop_requests_total[{{.window}}]))
    alerting:
      name: ShopErrorBudgetBurn
      page_alert:
        labels: { severity: critical }
      # Until there is history, all windows hold the same few requests, and two early errors would open a ticket.
      ticket_alert: { disable: true }
