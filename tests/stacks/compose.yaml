services:
  db:
    image: image.tar
    command: sh -c 'test ! -e /data/used || { echo wrong ${PASSWORD}; exit 1; }; touch /data/used; sync; exec httpd -f -h /app'
    healthcheck:
      test: wget -q -O /dev/null localhost/two
      interval: 7s
      timeout: 1.5s
    volumes: [data:/data]
    networks:
      default:
        aliases: [db.internal]

  web:
    build: .
    image: web.tar
    command:
      - sh
      - -ec
      - echo = $$(wget -qO- db.internal/two) $$(cat /run/secrets/token) $$PASSWORD $$(cat token) $$(cat modules/one) {node} "it's"; httpd -f -p 8000
    env_file: .env
    working_dir: /app
    volumes: [.:/app, /app/modules]
    secrets: [token]
    ports: ["8000:8000"]
    depends_on:
      db:
        condition: service_healthy

volumes:
  data:

secrets:
  token:
    file: token
