# From the top directory of the checkout:
#   npm run pack && docker build -f deploy/Dockerfile -t kvorum .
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
EXPOSE 45678

HEALTHCHECK --interval=10s --timeout=5s --start-period=60s \
  CMD ["node", "-e", "fetch('http://localhost:45678/readyz').then(({ ok }) => process.exit(ok ? 0 : 1))"]

# No shell and no npx in between: node itself must receive the signal.
STOPSIGNAL SIGTERM
ENTRYPOINT ["kvorum"]
CMD ["server", "--host=0.0.0.0", "--port=45678", "--data-dir=/data/node", "--cluster-size=1"]
