# Three secured nodes on one machine. From the top directory of the checkout:
#   kvorum security init deploy/certs --hosts db-1,db-2,db-3 --alt-names localhost,127.0.0.1
#   chmod -R a+rX deploy/certs/db-*
#   npm run pack && docker compose -f deploy/compose.yaml up --build --wait
# The chmod lets the containers' user read the keys. On the host, deploy/certs still admits only its owner.
name: kvorum

x-node: &node
  build:
    context: ..
    dockerfile: deploy/Dockerfile
  # Each node finds itself among the seeds by its hostname.
  command:
    - server
    - --host=0.0.0.0
    - --port=45678
    - --data-dir=/data/node
    - --security-dir=/security
    - --seeds=db-1:45678,db-2:45678,db-3:45678
    # To serve the Redis protocol too; other containers of this project then reach it at db-1:6379.
    # - --redis-port=6379
    # - --redis-failover
  # The server takes this limit as its memory budget. It needs at least 256m.
  mem_limit: 1g
  mem_reservation: 1g
  restart: unless-stopped
  stop_grace_period: 60s
  read_only: true
  cap_drop: [ALL]

x-security: &security
  type: bind
  target: /security
  read_only: true
  bind: { create_host_path: false }

# To publish the ports beyond loopback, add this machine's name to --alt-names above.
services:
  db-1:
    <<: *node
    hostname: db-1
    ports: ['127.0.0.1:45678:45678']
    volumes: ['db-1:/data', { <<: *security, source: ./certs/db-1 }, 'tmp-1:/tmp']
  db-2:
    <<: *node
    hostname: db-2
    ports: ['127.0.0.1:45679:45678']
    volumes: ['db-2:/data', { <<: *security, source: ./certs/db-2 }, 'tmp-2:/tmp']
  db-3:
    <<: *node
    hostname: db-3
    ports: ['127.0.0.1:45680:45678']
    volumes: ['db-3:/data', { <<: *security, source: ./certs/db-3 }, 'tmp-3:/tmp']

volumes:
  db-1:
  db-2:
  db-3:
  # Restores and imports spool in /tmp. A tmpfs would count against mem_limit.
  tmp-1:
  tmp-2:
  tmp-3:
