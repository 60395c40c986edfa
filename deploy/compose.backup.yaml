# Adds the backup agent to the running cluster of compose.yaml. From the top directory of the checkout:
#   install -D -t deploy/certs/backup deploy/certs/ca.crt
#   kvorum token create backup --role admin --output deploy/certs/backup/backup.token
#   chmod -R a+rX deploy/certs/backup
#   docker volume create kvorum-backups
#   docker compose -f deploy/compose.yaml -f deploy/compose.backup.yaml up --build --detach backup
services:
  backup:
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    command:
      - client
      - -s
      - db-1:45678,db-2:45678,db-3:45678
      - --ca-file=/security/ca.crt
      - --token-file=/security/backup.token
      - backup
      # Or s3://BUCKET/PATH, which also survives the loss of this machine.
      - /data/backups
      - --every=1h
      - --keep=7d
      # To encrypt, with a public key from age-keygen:
      # - --recipient=age1...
    # For S3, a file with the AWS_* variables:
    # env_file: ./certs/backup.env
    volumes:
      - kvorum-backups:/data
      - { type: bind, source: ./certs/backup, target: /security, read_only: true, bind: { create_host_path: false } }
      - tmp-backup:/tmp
    # The image's health check probes a server.
    healthcheck: { disable: true }
    mem_limit: 512m
    restart: unless-stopped
    read_only: true
    cap_drop: [ALL]

volumes:
  # "docker compose down --volumes" keeps an external volume.
  kvorum-backups: { external: true }
  tmp-backup:
