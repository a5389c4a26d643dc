# Three nodes. In this folder, after `make image`:  POSTGRES_PASSWORD=secret docker compose -f compose.cluster.yaml up
# No node waits for another's health: after a restart, none is healthy until two are running.
x-node: &node
  image: rustdb
  restart: unless-stopped

x-environment: &environment
  POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?set POSTGRES_PASSWORD}
  RUSTDB_SEEDS: db1,db2,db3

services:
  db1:
    <<: *node
    environment:
      <<: *environment
      RUSTDB_CLUSTER: db1:7432
    ports:
      - 127.0.0.1:5432:5432
    volumes:
      - data1:/var/lib/postgresql

  db2:
    <<: *node
    environment:
      <<: *environment
      RUSTDB_CLUSTER: db2:7432
    ports:
      - 127.0.0.1:5433:5432
    volumes:
      - data2:/var/lib/postgresql

  db3:
    <<: *node
    environment:
      <<: *environment
      RUSTDB_CLUSTER: db3:7432
    ports:
      - 127.0.0.1:5434:5432
    volumes:
      - data3:/var/lib/postgresql

volumes:
  data1:
  data2:
  data3:
