# docker build -t lockstep -f deploy/container/Dockerfile .     (in the root of the repository)
FROM node:26-slim AS build
WORKDIR /build
COPY . .
RUN npm install --global --no-audit --no-fund pnpm@12
RUN pnpm install --frozen-lockfile
RUN pnpm pack --out /build/lockstep.tgz
RUN npm install --global --prefix /opt/lockstep --no-audit --no-fund /build/lockstep.tgz

FROM node:26-slim
COPY --from=build /opt/lockstep /opt/lockstep
COPY deploy/container/lockstep.yaml /etc/lockstep/lockstep.yaml
RUN install -d -o 1000 -g 1000 /var/lib/lockstep
ENV PATH=/opt/lockstep/bin:$PATH
ENV LOCKSTEP_CONFIG=/etc/lockstep/lockstep.yaml
USER 1000:1000
VOLUME /var/lib/lockstep
EXPOSE 61613 61614 61619 8161
HEALTHCHECK --start-period=60s CMD ["node", "-e", "fetch('http://127.0.0.1:8161/healthz').then(({ ok }) => process.exit(ok ? 0 : 1), () => process.exit(1))"]
ENTRYPOINT ["lockstep"]
CMD ["start"]
