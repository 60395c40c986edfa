# Three nodes on one machine. From the top directory of the checkout:
#   npm run pack && docker compose -f deploy/compose.yaml up --build --wait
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
    - --seeds=db-1:45678,db-2:45678,db-3:45678
  restart: unless-stopped
  stop_grace_period: 60s
  read_only: true
  cap_drop: [ALL]

# Kvorum has no authentication, so the ports are published on loopback only.
services:
  db-1:
    <<: *node
    hostname: db-1
    ports: ['127.0.0.1:45678:45678']
    volumes: ['db-1:/data']
  db-2:
    <<: *node
    hostname: db-2
    ports: ['127.0.0.1:45679:45678']
    volumes: ['db-2:/data']
  db-3:
    <<: *node
    hostname: db-3
    ports: ['127.0.0.1:45680:45678']
    volumes: ['db-3:/data']

volumes:
  db-1:
  db-2:
  db-3:
