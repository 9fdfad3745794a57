x-app: &app
  image: app.tar
  build: { context: ., dockerfile: Containerfile, target: app }
  environment: { PGHOST: db, PGUSER: postgres, PGDATABASE: shop, PGCONNECT_TIMEOUT: "2" }
  restart: on-failure
  depends_on:
    migrate: { condition: service_completed_successfully }

services:
  db:
    image: postgres.tar
    environment: { DATABASE: shop }
    volumes: ["data:/data"]
  migrate:
    <<: *app
    command: psql -f schema.sql
    depends_on:
      db: { condition: service_healthy }
  bank: { <<: *app, command: tini -- python3 bank.py }
  web: { <<: *app, command: "gunicorn shop:app -b :8000", deploy: { replicas: 2 } }
  worker: { <<: *app, command: python3 worker.py, init: true }

volumes:
  data:
