"""Records each visit in PostgreSQL, through a connection pool."""

from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg
from psycopg_pool import ConnectionPool

pool = ConnectionPool("postgresql://postgres@db/postgres?connect_timeout=2", timeout=1)


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        try:
            with pool.connection() as connection, connection.cursor() as cursor:
                cursor.execute("insert into visits values (now())")
                connection.commit()
        except psycopg.Error as error:
            print("database error:", error)
            self.send_response(503)
        else:
            self.send_response(204)
        self.end_headers()


ThreadingHTTPServer(("", 8000), Handler).serve_forever()
