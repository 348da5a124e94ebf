apiVersion: 1
datasources:
  - name: Torchring
    uid: torchring
    type: prometheus
    access: proxy
    url: http://proxy:9090
    isDefault: true
    jsonData:
      prometheusType: Prometheus
      prometheusVersion: 3.17.0
      # $__rate_interval is at least four times this. Keep it at the longest scrape_interval.
      timeInterval: 15s
      # While data is unreachable, panels show the rest with a warning. Remove this if Grafana evaluates alert rules.
      customQueryParameters: partial_response=true
  - name: Torchring alerts
    uid: torchring-alerts
    type: alertmanager
    access: proxy
    url: http://proxy:9090/alertmanager
    jsonData:
      implementation: prometheus
