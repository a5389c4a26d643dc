# `make image` builds this. Its context holds this folder's scripts and rustdb/, the folder of `make dist`.
ARG BASE=debian:13-slim
FROM ${BASE}

# The user has the name and the number of PostgreSQL's image, so volumes and `user:` lines keep working.
# The links let the clients start without Debian's wrapper, which is a Perl program.
RUN groupadd --system --gid 999 postgres \
    && useradd --system --gid postgres --uid 999 --home-dir /var/lib/postgresql --shell /bin/bash postgres \
    && apt-get -q update \
    && DEBIAN_FRONTEND=noninteractive apt-get -q install -y --no-install-recommends ca-certificates postgresql-client tzdata xz-utils zstd \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/archives/*.deb \
    && ln -s /usr/lib/postgresql/*/bin/* /opt/rustdb/bin/rustdb /usr/local/bin \
    && install -d -o postgres -g postgres -m 1777 /var/lib/postgresql /var/run/postgresql \
    && mkdir /docker-entrypoint-initdb.d

COPY rustdb /opt/rustdb
COPY docker-entrypoint.sh rustdb-health.sh /usr/local/bin/

ENV PGDATA=/var/lib/postgresql/data LC_CTYPE=C.UTF-8
# The parent of PGDATA: a volume that is mounted at either path then gets the data.
VOLUME /var/lib/postgresql
EXPOSE 5432
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=5s --timeout=5s --start-period=10m CMD ["rustdb-health.sh"]
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["postgres"]
