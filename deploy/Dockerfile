# From the top directory of the checkout:
#   npm run pack && docker build -f deploy/Dockerfile -t kvorum .
# The default command runs one secured node, and needs a host folder at /security:
#   kvorum security init certs --hosts kvorum --alt-names localhost,127.0.0.1
#   chmod -R a+rX certs/kvorum
#   docker run --hostname kvorum -p 45678:45678 -v "$PWD/certs/kvorum:/security:ro" -v kvorum:/data kvorum
# A command of your own needs --security-dir too, or else --insecure, which lets anyone who reaches the port read and write.
FROM node:22-bookworm-slim

COPY release/kvorum-[0-9]*.tgz /tmp/kvorum.tgz
RUN npm install --global --ignore-scripts /tmp/kvorum.tgz \
  && rm -rf /tmp/kvorum.tgz /root/.npm \
  && groupadd --gid 10001 kvorum \
  && useradd --uid 10001 --gid 10001 --create-home kvorum \
  && install -d -o kvorum -g kvorum -m 700 /data

USER 10001:10001
WORKDIR /data
VOLUME /data
# Restores and imports spool here, also under --read-only. A tmpfs would count against the memory limit.
VOLUME /tmp
EXPOSE 45678

# The probe sends no secret, so it need not verify the certificate. It falls back to HTTP for an unsecured node.
# Its own agent ignores the container's proxy variables.
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s \
  CMD ["node", "-e", "const probe = (scheme) => require(scheme).get(scheme + '://localhost:45678/servingz', { agent: false, rejectUnauthorized: false }, ({ statusCode }) => process.exit(statusCode === 200 ? 0 : 1)); probe('https').on('error', () => probe('http'))"]

# No shell and no npx in between: node itself must receive the signal.
STOPSIGNAL SIGTERM
ENTRYPOINT ["kvorum"]
CMD ["server", "--host=0.0.0.0", "--port=45678", "--data-dir=/data/node", "--security-dir=/security", "--cluster-size=1"]
