# A replicated map: docker build --file kv.Dockerfile --tag registry.example/graft-kv:1 .
FROM node:22-slim
RUN npm install --global graft-election@0.1.0 undici@7 prom-client@15 && npm cache clean --force
USER node
# The options are given when it is run: see graft kv --help.
ENTRYPOINT ["graft", "kv"]
