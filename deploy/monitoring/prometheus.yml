# A sample Prometheus configuration. See docs/operations/monitoring.md.
#
# Give each cluster a job of its own, with "kvorum" in its name: the alerts and the dashboard tell clusters apart by `job`.
# List every server, spares included. Relative paths start at this file's directory.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  # A cluster without TLS and tokens. Delete the job that you do not need.
  - job_name: kvorum-open
    static_configs:
      - targets: ['127.0.0.1:45678', '127.0.0.1:45679', '127.0.0.1:45680']

  # A secured cluster. Create the token with:
  #   kvorum token create prometheus --role monitor --output prometheus.token -s db-1:45678
  - job_name: kvorum-secured
    scheme: https
    tls_config:
      ca_file: ca.crt
    authorization:
      credentials_file: prometheus.token
    static_configs:
      - targets: ['db-1:45678', 'db-2:45678', 'db-3:45678']
