# One server. In this folder, after `make image`:  POSTGRES_PASSWORD=secret docker compose up
services:
  db:
    image: rustdb
    restart: unless-stopped
    environment:
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?set POSTGRES_PASSWORD}
    ports:
      - 127.0.0.1:5432:5432
    volumes:
      - data:/var/lib/postgresql

volumes:
  data:
