modules:
  http_2xx:
    prober: http
    timeout: 2s
    http: { preferred_ip_protocol: ip4 }
