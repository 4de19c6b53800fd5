# BUILD_IMAGE needs node, npm and a shell. RUNTIME_IMAGE needs only `node` on its PATH, linked against glibc.
ARG BUILD_IMAGE=docker.io/library/node:26-slim
ARG RUNTIME_IMAGE=docker.io/library/node:26-slim

# The bundle is the same on every architecture, so it is built without emulation.
FROM --platform=$BUILDPLATFORM ${BUILD_IMAGE} AS build
WORKDIR /src
COPY . .
ARG MERIDIAN_COMMIT
RUN npm ci --ignore-scripts && npm run prepare && cp LICENSE dist/package/cli/ && chmod -R a+rX dist/package

# The native modules (koffi for the mmsg datapath, lmdb), prebuilt for the target architecture.
FROM ${BUILD_IMAGE} AS native
WORKDIR /src
COPY . .
RUN npm ci --ignore-scripts --omit=dev --workspace packages/runtime --workspace packages/apiserver \
  && rm -r node_modules/@meridian \
  && chmod -R a+rX node_modules

FROM ${RUNTIME_IMAGE}
LABEL org.opencontainers.image.title="Meridian" \
  org.opencontainers.image.description="Global load balancing for Kubernetes over DNS" \
  org.opencontainers.image.licenses="Apache-2.0"
COPY --from=native /src/node_modules /app/node_modules
COPY --from=build /src/dist/package/cli /app
WORKDIR /app
# Makes glibc return the large temporary allocations of V8's compiler threads to the kernel.
ENV MALLOC_ARENA_MAX=2 MALLOC_MMAP_THRESHOLD_=32768
# Numeric, so that the kubelet can verify runAsNonRoot. Any other uid works too.
USER 65532:65532
EXPOSE 5353/udp 5353/tcp 8080/tcp
ENTRYPOINT ["node", "/app/dist/main.js"]
CMD ["operator"]
