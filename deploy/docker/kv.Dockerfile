# A replicated map. Build the image in the root of a clone of the repository:
#   docker build --file deploy/docker/kv.Dockerfile --tag registry.example/graft-kv:1 .
FROM node:26-slim AS build
WORKDIR /source
# The dependencies get a layer of their own, which is reused when only the source changes.
COPY package.json package-lock.json .npmrc ./
RUN npm ci --ignore-scripts
COPY . .
RUN npm pack && mv graft-election-*.tgz package.tgz

FROM node:26-slim
COPY --from=build /source/package.tgz /tmp/package.tgz
RUN npm install --global /tmp/package.tgz undici@8 @prometheus-io/client@0.16 && npm cache clean --force
# A new volume gets the owner of the folder that it is mounted on.
RUN install -d -o node -g node /var/lib/graft
USER node
# The options are given when it is run: see graft kv --help.
ENTRYPOINT ["graft", "kv"]
