//! Images that are known to hold a third party's server. Any other image may hold the user's code, whose failures have to count.

/// Databases, caches and brokers.
const STORES: &str = "amazon/dynamodb-local ankane/pgvector apache/kafka apachepulsar/pulsar arangodb cassandra \
    chrislusf/seaweedfs citusdata/citus clickhouse clickhouse/clickhouse-server cockroachdb/cockroach \
    confluentinc/cp-kafka confluentinc/cp-zookeeper consul coreos/etcd couchbase couchdb dragonflydb/dragonfly \
    eclipse-mosquitto elasticsearch elasticsearch/elasticsearch emqx eqalpha/keydb etcd getmeili/meilisearch \
    hashicorp/consul hashicorp/vault influxdb kafka localstack/localstack mariadb memcached minio minio/minio \
    mongo mongodb mongodb/mongodb-community-server mssql/server mysql mysql/mysql-server nats nats-streaming \
    neo4j opensearch opensearchproject/opensearch percona percona/percona-server pgautoupgrade/pgautoupgrade \
    pgvector/pgvector postgis/postgis postgres postgresql qdrant/qdrant rabbitmq redis redis/redis-stack \
    redis/redis-stack-server redpandadata/redpanda rethinkdb scylladb/scylla solr tensorchord/pgvecto-rs \
    timescale/timescaledb timescale/timescaledb-ha typesense/typesense valkey valkey/valkey wurstmeister/kafka \
    wurstmeister/zookeeper yandex/clickhouse-server zookeeper";

/// Proxies, and other servers that an application calls.
const SERVERS: &str = "apache/tika axllent/mailpit caddy confluentinc/cp-schema-registry edoburu/pgbouncer envoyproxy/envoy \
    gotenberg/gotenberg grafana/loki grafana/tempo haproxy httpd jaegertracing/all-in-one jaegertracing/jaeger \
    keycloak keycloak/keycloak maildev/maildev mailhog/mailhog nginx nginxinc/nginx-unprivileged \
    openzipkin/zipkin otel/opentelemetry-collector otel/opentelemetry-collector-contrib pgbouncer traefik \
    varnish";

/// Consoles and monitoring, which no application calls.
const TOOLS: &str = "adminer amir20/dozzle cadvisor/cadvisor containrrr/watchtower dpage/pgadmin4 grafana/grafana \
    grafana/promtail kibana kibana/kibana mher/flower mongo-express obsidiandynamics/kafdrop \
    opensearchproject/opensearch-dashboards phpmyadmin phpmyadmin/phpmyadmin portainer/portainer-ce \
    prom/alertmanager prom/node-exporter prom/prometheus provectuslabs/kafka-ui redis/redisinsight \
    rediscommander/redis-commander redpandadata/console sosedoff/pgweb swaggerapi/swagger-ui \
    willfarrell/autoheal";

/// Namespaces with builds of the official images.
const DISTRIBUTORS: [&str; 6] =
    ["library/", "docker/library/", "bitnami/", "bitnamilegacy/", "chainguard/", "linuxserver/"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    Store,
    Server,
    Tool,
}

impl Purpose {
    pub(crate) fn of(reference: &str) -> Option<Self> {
        let path = match reference.split_once('/') {
            // A company's own registry may have anything under a short name.
            Some((host, path))
                if host.contains(['.', ':']) && (path.contains('/') || host.ends_with("docker.io")) =>
            {
                path
            }
            _ => reference,
        };
        let repository = path.split([':', '@']).next()?;
        let name =
            DISTRIBUTORS.iter().find_map(|prefix| repository.strip_prefix(prefix)).unwrap_or(repository);

        let lists = [(STORES, Self::Store), (SERVERS, Self::Server), (TOOLS, Self::Tool)];
        lists
            .into_iter()
            .find(|(list, _)| list.split(' ').any(|known| known == name))
            .map(|(_, purpose)| purpose)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_familiar_name_in_another_namespace_is_not_known() {
        for known in [
            "postgres",
            "postgres:16@sha256:0",
            "mirror.example:5000/library/redis:7",
            "bitnami/kafka",
            "minio/minio",
        ] {
            assert_eq!(Purpose::of(known), Some(Purpose::Store), "{known}");
        }
        for own in [
            "shop/redis",
            "shop-redis",
            "registry.example/nginx",
            "postgres-worker",
            "python:3",
            "bitnami/node",
            "",
        ] {
            assert_eq!(Purpose::of(own), None, "{own}");
        }
    }
}
