# The voters of all pools. Build the image in the root of a clone of the repository:
#   docker build --file deploy/docker/voters.Dockerfile --tag registry.example/graft-voters:1 .
FROM node:26-slim AS build
WORKDIR /source
# The dependencies get a layer of their own, which is reused when only the source changes.
COPY package.json package-lock.json .npmrc ./
RUN npm ci --ignore-scripts
COPY . .
RUN npm pack && mv graft-election-*.tgz package.tgz

FROM node:26-slim
COPY --from=build /source/package.tgz /tmp/package.tgz
RUN npm install --global /tmp/package.tgz @nats-io/transport-node@3 @prometheus-io/client@0.16 && npm cache clean --force
# A new volume gets the owner of the folder that it is mounted on.
RUN install -d -o node -g node /var/lib/graft
USER node
# What follows is given when it is run: --id, --voters, --dir (a volume), and NATS_URL in the environment.
ENTRYPOINT ["graft", "voters"]
